import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import type { CheckAction } from "../../../src/platform/sites/worker/proxy/plans/health-checks.ts";
import type {
  CheckResult,
  Observation,
} from "../../../src/platform/sites/worker/traffic/ejection/observations.ts";
import {
  type BackendState,
  planEjections,
} from "../../../src/platform/sites/worker/traffic/ejection/plan-ejections.ts";

/** A number is a good answer after so many seconds. */
export type Reply = "good" | "error" | "refuse" | "hang" | number;

export interface Scenario {
  /** One letter each. */
  readonly servers?: string;
  readonly exempt?: string;
  readonly perSecond?: number;
  readonly seconds?: number;
  readonly reply: (server: string, second: number, request: number) => Reply;
  /** By default, checks pass. */
  readonly check?: (server: string, second: number) => CheckResult;
  /** Server "a" also gets so many failing requests a second by a cookie. */
  readonly stickyErrors?: number;
  readonly reloadAt?: number;
  readonly daemonRestartAt?: number;
}

const clientTimeoutSeconds = 30;

/** Runs `planEjections` once a second against a model of HAProxy's round robin and checks. */
export function simulateBackend(scenario: Scenario) {
  const { perSecond = 30, seconds = 120, reply, check, stickyErrors = 0 } = scenario;
  const start = () => [...(scenario.servers ?? "abc")].map((name) => new SimulatedServer(name));
  let servers = start();
  let state: BackendState | undefined;
  let request = 0;
  const result = { reports: [] as string[], downSeconds: 0, checks: 0, failures: 0 };
  let lastReport = "none";
  for (let second = 0; second < seconds; second += 1) {
    if (second === scenario.reloadAt) servers = start();
    if (second === scenario.daemonRestartAt) state = undefined;
    const up = servers.filter(({ health }) => health !== "down");
    result.downSeconds += servers.length - up.length;
    for (; request < (second + 1) * perSecond; request += 1) {
      const server = must(up[request % up.length], "a server in rotation");
      server.receive(reply(server.name, second, request), second);
    }
    const observations = servers.map((server) => {
      result.checks += server.runCheck(check?.(server.name, second) ?? "passed", second);
      const observed = server.read(second, server.name === "a" ? stickyErrors : 0);
      result.failures += observed.failed;
      return { ...observed, isEjectable: !scenario.exempt?.includes(server.name) };
    });
    const plan = planEjections(state, observations, {
      isSticky: stickyErrors > 0,
      nowMs: second * 1_000,
    });
    state = plan.state;
    for (const [name, action] of plan.actions) {
      servers.find((server) => server.name === name)?.apply(action);
      assert.ok(
        servers.some(({ health }) => health === "unchecked"),
        "HAProxy could lose all servers",
      );
    }
    const report = describeReport(state);
    if (report !== lastReport) result.reports.push(`${second}s ${report}`);
    lastReport = report;
  }
  return { ...result, reports: result.reports.join("; ") };
}

function describeReport({ servers }: BackendState): string {
  const ejected = [...servers].flatMap(([name, { reported }]) =>
    reported ? `${name} ${reported.replace("EJECTED_", "").toLowerCase()}` : [],
  );
  return ejected.join(", ") || "none";
}

class SimulatedServer {
  readonly name: string;
  health: Observation["health"] = "unchecked";
  #check: CheckResult = "none";
  #running: { readonly result: CheckResult; readonly endsAt: number } | undefined;
  #nextCheckAt = 0;
  #passes = 0;
  #attempts = 0;
  #open: { readonly reply: Reply; readonly endsAt: number }[] = [];

  constructor(name: string) {
    this.name = name;
  }

  receive(reply: Reply, second: number): void {
    this.#attempts += 1;
    if (typeof reply === "number") this.#open.push({ reply: "good", endsAt: second + reply });
    else this.#open.push({ reply, endsAt: second + (reply === "hang" ? clientTimeoutSeconds : 0) });
  }

  /** Returns the number of checks that have finished. */
  runCheck(result: CheckResult, second: number): number {
    if (this.health === "unchecked" || second < this.#nextCheckAt) return 0;
    this.#running ??= { result, endsAt: second + (result === "timeout" ? 2 : 0) };
    if (second < this.#running.endsAt) return 0;
    this.#check = this.#running.result;
    this.#running = undefined;
    this.#nextCheckAt = second + 2;
    this.#passes = this.#check === "passed" || this.#check === "error" ? this.#passes + 1 : 0;
    if (this.#passes === 0) this.health = this.health === "up" ? "failing" : "down";
    else if (this.health !== "down" || this.#passes >= 2) this.health = "up";
    return 1;
  }

  read(second: number, stickyErrors: number): Omit<Observation, "isEjectable"> {
    const ended = this.#open.filter(({ endsAt }) => endsAt <= second);
    this.#open = this.#open.filter(({ endsAt }) => endsAt > second);
    const count = (kind: Reply) => ended.filter(({ reply }) => reply === kind).length;
    const balanced = this.#attempts;
    this.#attempts = 0;
    return {
      server: this.name,
      hasWeight: true,
      attempts: balanced + stickyErrors,
      balanced,
      responses: count("good") + count("error") + stickyErrors,
      good: count("good"),
      failed: ended.length - count("good") + stickyErrors,
      waiting: this.#open.length,
      newlyWaiting: Math.max(0, balanced - ended.length),
      health: this.health,
      check: this.health === "unchecked" ? "none" : this.#check,
      isCheckRunning: this.#running !== undefined,
    };
  }

  apply(action: CheckAction): void {
    this.health = ({ check: "up", hold: "down", restore: "unchecked" } as const)[action];
    this.#passes = 0;
    if (action === "restore") this.#running = undefined;
  }
}
