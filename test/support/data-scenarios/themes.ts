import type { Random } from "../../../src/base/random.ts";
import { aliasesOf, hostFolder } from "./host-folders.ts";
import { pick } from "./pick.ts";
import {
  databaseImage,
  type Edit,
  hostnames,
  type ProjectService,
  sources,
  stack,
} from "./project.ts";
import type { Step } from "./step.ts";

/** Edits and steps that a scenario draws often, because they would seldom meet by chance. */
export interface Theme {
  /** The project of the first deploy. Without it, that is drawn like any edit. */
  readonly first?: readonly Edit[];
  /** The step after that deploy. */
  readonly second?: Step;
  readonly edits: readonly Edit[];
  readonly steps?: readonly Step[];
  /** Whether the scenario has no other edits and steps. */
  readonly isExclusive?: boolean;
}

/** Consecutive seeds take the themes in turn. */
export function drawTheme(seed: number, random: Random, hasSharedFolder: boolean): Theme {
  const folder = pick(random, [
    "new",
    "all",
    "disk",
    "home",
    "seeded",
    hasSharedFolder ? "nfs" : "all",
  ]);
  const freeSources = [
    "",
    `${hostFolder}/scratch`,
    "device-scratch",
    ...(hasSharedFolder ? [`${hostFolder}/nfs`, "device-nfs"] : []),
  ];
  const themes = [
    () => ({ edits: [] }),
    () => hostStorage(random, aliasesOf(folder), freeSources),
    () => movedData(random),
    () => databases(random, aliasesOf(folder)),
    () => backups(random),
    () => projectFiles,
    () => lateWriters(random),
    () => secondUser(random),
  ];
  return themes[seed % themes.length]?.() ?? { edits: [] };
}

const app = (fields: Partial<ProjectService>): Edit => ({ service: "app", ...fields });
const side = (fields: Partial<ProjectService>): Edit => ({ service: "side", ...fields });
const data = (source: string) => ({ mounts: { "/data": source } });
const run = (...commands: string[]): Step => ({ commands });
const pins = (["", ...hostnames] as const).map((node) => ({ node }));

const scaleUp = run(`service scale -d ${stack}_app=2`);
const outage: Step = { fault: { kind: "outage", host: "app", afterMs: 0 } };
const drain = run(
  "node update --availability drain HOST",
  "node update --availability active HOST",
);
/** Each gives "app" a new task, which may land on another node. */
const replacements: readonly Step[] = [
  outage,
  drain,
  run(`service update -d --force ${stack}_app`),
  run(`env set -p ${stack} --wait-timeout 30s STAMP=10`),
];

function movedData(random: Random): Theme {
  const source = pick(random, sources["/data"].slice(3));
  const ofApp = ["", "anonymous", source, source].map(data).map(app);
  return { edits: [...ofApp, side(data("")), side(data(source)), { service: "job" }] };
}

const projectFiles: Theme = {
  edits: [
    ...[1, 2, 3].map((filesVersion) => ({ filesVersion })),
    ...[app, side].flatMap((edit) => [
      edit(data("./conf")),
      edit({ mounts: { "/app/app.conf": "./app.conf" }, changesFiles: false }),
      edit({ mounts: { "/app/app.conf": "./conf/app.conf" }, changesFiles: false }),
      edit({ changesFiles: true }),
    ]),
  ],
};

function hostStorage(random: Random, aliases: string[], freeSources: string[]): Theme {
  const mounts = aliases.map(data);
  return {
    first: [
      app({ image: pick(random, ["plain", "volume"] as const), ...pick(random, mounts) }),
      { service: "free", writes: "never", ...data(pick(random, freeSources)) },
    ],
    edits: [...mounts.map(app), ...mounts.map(side), ...pins.map(app)],
    steps: [
      ...replacements,
      { fault: { kind: "outage", host: "free", afterMs: 0 } },
      run(`stack rm ${stack}`),
      { edits: [] },
      { unmounts: "app" },
    ],
  };
}

function databases(random: Random, aliases: string[]): Theme {
  const choices = pick(random, [aliases, aliases, ["one"], ["one", "slots", ""], ["./empty"]]);
  const servers = choices.map((source) => ({ image: databaseImage, ...data(source) }) as const);
  return {
    first: [app(pick(random, servers))],
    edits: [...servers.map(app), ...servers.map(side)],
    steps: [
      ...replacements,
      scaleUp,
      run(`service update -d --replicas 2 ${stack}_app`),
      run(`service scale -d ${stack}_app=0`),
      { edits: [app({ replicas: 2 })] },
      {
        edits: [side({ ...pick(random, servers), replicas: 0 })],
        commands: [`service scale -d ${stack}_side=1`],
      },
      { unmounts: "app" },
    ],
  };
}

function lateWriters(random: Random): Theme {
  const kind = pick(random, [{ image: databaseImage }, { isRouted: true }, {}] as const);
  return {
    first: [app({ writes: "as it stops", ...kind, ...data(pick(random, ["", "", "anonymous"])) })],
    second: pick(random, [...replacements, { edits: [app({ node: "h3" })] }]),
    edits: [app({ isRouted: true }), app({ replicas: 2 }), app(data("one")), ...pins.map(app)],
    steps: [...replacements, ...replacements, scaleUp],
  };
}

function secondUser(random: Random): Theme {
  const mount = pick(random, [
    data("one"),
    data("./empty"),
    { mounts: { "/app/app.conf": "./app.conf" } },
    { mounts: { "/app/app.conf": "./conf/app.conf" } },
    { mounts: { "/app/db.sqlite3": "./db.sqlite3" } },
  ]);
  const users = pins.map((pin) => side({ ...mount, ...pin }));
  return {
    first: [app(mount), ...pick(random, [[], [], [side(mount)]])],
    second: { edits: [pick(random, users)] },
    edits: [...users, side({ isPresent: false })],
    steps: [outage, drain, { unmounts: "side" }, ...users.map((user) => ({ edits: [user] }))],
  };
}

// Only named volumes occur here, so that the oracle can tell from the compose file what a restore may change.
function backups(random: Random): Theme {
  const common = pick(random, [
    { "/sockets": "sockets" },
    { "/sockets": "sockets" },
    { "/more": "three" },
    {},
  ]);
  const backUp = ["one", "two", "two"].map((backsUp): Step => ({ backsUp }));
  const restore = [0, 1, 2].map((restoresAge): Step => ({ restoresAge }));
  return {
    isExclusive: true,
    first: [
      { retention: "daily=7 weekly=4" },
      app({ image: databaseImage, ...pick(random, pins), mounts: { "/data": "one", ...common } }),
      side({ image: "plain", mounts: { "/data": "two", ...common } }),
    ],
    second: pick(random, backUp),
    edits: [side({ mounts: { "/more": "three" } }), side({ replicas: 2 }), ...pins.map(app)],
    steps: [...backUp, ...restore, { losesHostOf: "side" }, { losesHostOf: "app" }, drain],
  };
}
