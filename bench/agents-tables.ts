/** The duration of one part of a run, and the CPU time that it took, in seconds. */
export interface Cost {
  readonly seconds: number;
  readonly managerCpu: number;
  readonly agentsCpu: number;
}

/** The results for one number of agents. A short run has no update, and no agents vanish. */
export interface Figures {
  readonly agents: number;
  readonly join: Cost;
  readonly rest: Cost;
  readonly create: Cost;
  readonly update: Cost | undefined;
  readonly vanish: Cost | undefined;
  /** From the kill until every agent has a session and is ready. */
  readonly back: Cost;
  /** Number of running nodes that the manager declared down at any time. */
  readonly wronglyDown: number;
  /** How often an agent had to open a new session before the kill. It shows that the machine was overloaded. */
  readonly lostSessions: number;
  /** The manager's resident memory before the kill, and the most that it had until then. */
  readonly megabytes: number;
  readonly peakMegabytes: number;
}

type Row = readonly [what: string, cell: (figures: Figures) => string, target?: string];

const parts = [
  ["join", "all agents join"],
  ["create", "two tasks an agent run"],
  ["update", "all tasks are updated"],
  ["vanish", "a tenth vanish, their tasks run elsewhere"],
  ["back", "all are back after `kill -9`"],
] as const;

/** The figures that have targets, in Markdown. */
export function formatTargets(all: readonly Figures[]): string {
  const growth = ({ agents, update }: Figures): string => {
    const half = all.find((other) => other.agents * 2 === agents)?.update;
    return half && update ? `${(update.managerCpu / half.managerCpu).toFixed(2)} ×` : "";
  };
  return format(all, "target", [
    [
      "the manager's CPU time to update two tasks an agent",
      ({ update }) => (update ? `${update.managerCpu.toFixed(1)} s` : ""),
      "≤ 12 s at 2,000",
    ],
    ["compared with half the agents", growth, "≤ 2.2 ×"],
    ["the manager's memory", ({ megabytes }) => `${megabytes.toFixed(0)} MB`, "≤ 600 MB at 2,000"],
    ["its peak", ({ peakMegabytes }) => `${peakMegabytes.toFixed(0)} MB`],
    [
      "the idle manager's share of a core",
      ({ rest }) => percent(rest.managerCpu, rest),
      "≤ 12 % at 1,000",
    ],
    ["the idle agents' share of a core", ({ rest }) => percent(rest.agentsCpu, rest)],
    [
      "all are back after `kill -9`",
      ({ back }) => `${back.seconds.toFixed(0)} s`,
      "≤ 60 s at 2,000",
    ],
    ["sessions lost before the kill", ({ lostSessions }) => `${lostSessions}`],
    ["living nodes declared down", ({ wronglyDown }) => `${wronglyDown}`, "0"],
  ]);
}

/** How long each part took, and who used the cores, in Markdown. */
export function formatCosts(all: readonly Figures[]): string {
  const rows = parts.map(([part, what]): Row => {
    const cell = ({ agents, [part]: cost }: Figures): string => {
      if (cost === undefined) return "";
      const each = (cpu: number): string => `${((1_000 * cpu) / agents).toFixed(1)} ms`;
      return `${cost.seconds.toFixed(1)} s; ${each(cost.managerCpu)}; ${each(cost.agentsCpu)}`;
    };
    return [what, cell];
  });
  return `Duration; CPU time of the manager for each agent; of each agent\n\n${format(all, undefined, rows)}`;
}

function percent(cpu: number, { seconds }: Cost): string {
  return `${((100 * cpu) / seconds).toFixed(1)} %`;
}

function format(all: readonly Figures[], last: string | undefined, rows: readonly Row[]): string {
  const head = ["", ...all.map(({ agents }) => `${agents.toLocaleString("en")} agents`)];
  if (last !== undefined) head.push(last);
  const lines = rows.map(([what, cell, target = ""]) =>
    [what, ...all.map(cell), target].slice(0, head.length),
  );
  return [head, head.map(() => "---"), ...lines].map((row) => `| ${row.join(" | ")} |`).join("\n");
}
