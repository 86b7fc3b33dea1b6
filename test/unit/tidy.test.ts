import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { allRoutes } from "../../src/rest/routes/all-routes.ts";

const belowDaemon = ["base", "api/syntax", "model", "gen", "rpc"];
const belowManager = [...belowDaemon, "ca", "raft", "store", "scheduler"];
const belowWorker = [
  ...belowDaemon,
  "image",
  "runtime",
  "network",
  "overlay",
  "local-networks",
  "dns",
];

/** The features of src/platform, from the bottom. A feature may import only those of earlier rows. */
const features = [
  ["users", "variables", "images"],
  ["storage"],
  ["backups", "adoption", "exec"],
  ["sites"],
  ["secrets", "monitoring"],
  ["deploys"],
  ["clocks", "problems"],
  ["guard"],
  ["wiring"],
];
const inAllFeatures = (part: string): string[] =>
  features.flat().map((feature) => `platform/${feature}/${part}`);
const platformModel = [...inAllFeatures("model"), "platform/backups/restic"];

/** What the parts of a feature may import. Only a part named `daemon` knows both managers and workers. */
function partsOf(feature: string): [string, string[]][] {
  const manager = [...belowManager, "manager", ...platformModel, ...inAllFeatures("manager")];
  const worker = [...belowWorker, "worker", ...platformModel, ...inAllFeatures("worker")];
  return Object.entries({
    restic: ["base"],
    model: ["base", "api/syntax", "model", "gen", ...platformModel],
    manager,
    worker,
    daemon: [...manager, ...worker],
  }).map(([part, allowed]) => [`platform/${feature}/${part}`, allowed]);
}

/**
 * What each folder of src/ may import besides itself: the table of docs/internals/architecture.md.
 * The longest path that fits counts; a file may be named too.
 */
const mayImport: Readonly<Record<string, readonly string[]>> = {
  base: ["gen/version.ts"],
  api: ["base", "gen/messages.ts"],
  model: ["base", "api/syntax", "gen"],
  rpc: ["base", "model", "gen"],
  raft: ["base"],
  "raft/transport": ["base", "raft", "rpc", "gen"],
  "raft/storage": ["base", "raft", "rpc", "gen"],
  store: ["base", "api/syntax", "model", "gen", "rpc/load-proto.ts"],
  ca: ["base", "model", "rpc", "gen"],
  scheduler: ["base", "api/syntax", "model", "store", "gen"],
  image: ["base", "api/syntax", "model"],
  runtime: ["base", "api/syntax", "model"],
  network: ["base", "api/syntax", "model"],
  overlay: ["base", "api/syntax", "model", "network"],
  "local-networks": ["base", "api/syntax", "model", "network"],
  dns: ["base", "api/syntax", "model"],
  manager: belowManager,
  platform: [],
  ...Object.fromEntries(features.flat().flatMap(partsOf)),
  worker: belowWorker,
  builder: ["base", "api/syntax", "model", "image"],
  "builder/node-builder.ts": ["base", "model", "image", "runtime", "worker"],
  "builder/run": ["base", "api/syntax", "model", "image", "runtime", "local-networks", "worker"],
  "builder/bases": ["base", "model", "gen", "image", "manager", "worker", "platform"],
  "builder/buildkit": ["base", "model", "gen", "rpc/load-proto.ts", "rpc/status.ts"],
  rest: ["base", "api", "model", "gen", ...inAllFeatures("model")],
  disk: [
    "base",
    "model",
    "gen",
    "image",
    "runtime",
    "worker",
    "platform/images/worker",
    "rest/backend",
    "rest/backend.ts",
  ],
  doctor: [
    "base",
    "api/syntax",
    "model",
    "gen",
    "runtime",
    "network",
    "overlay",
    "worker",
    "rest/backend",
  ],
  client: ["base", "api"],
  project: ["base", "api"],
  operations: ["base", "api", "client", "project"],
  cli: ["base", "api", "client", "project", "operations"],
  "cli/dashboard": ["base", "api", "client", "project", "operations", "console/server"],
  console: [],
  "console/server": ["base", "api", "client", "project", "operations"],
  "console/pages": ["base", "api", "client/routes", "client/timeline", "client/text"],
  daemon: [
    ...["base", "model", "gen", "rpc", "ca", "raft", "store", "scheduler", "manager"],
    ...["image", "runtime", "network", "overlay", "local-networks", "dns", "worker", "rest"],
    ...["api", "builder", "disk", "doctor", "platform"],
  ],
};

/** Narrower than their folder: consensus proper knows only base and itself. */
const onlyWithin: Readonly<Record<string, readonly string[]>> = {
  "raft/core": ["base", "raft/core"],
};

/**
 * The layers inside a folder, from the bottom. A part may import only itself and the parts of earlier rows. Files
 * directly in the folder that no row names connect the parts, so they may import all of them.
 */
const innerLayers: Readonly<Record<string, readonly (readonly string[])[]>> = {
  platform: features,
  manager: [
    ["common"],
    ["kept-values"],
    ["allocator", "ca", "encryption", "events", "features", "logs", "membership", "orchestrator"],
    ["recovery", "dispatcher", "migrations"],
    ["network-check"],
    ["control"],
  ],
  builder: [
    ["dockerfile", "bases", "buildkit"],
    ["context", "files"],
    ["cache"],
    ["deploys", "run"],
  ],
  project: [
    ["names.ts", "problems.ts", "values"],
    ...[
      "load",
      "fields",
      "schema",
      "semantics",
      "checkout",
      "folders",
      "specs",
      "export",
      "plan",
      "undo-checks",
      "variables",
    ].map((part) => [part]),
  ],
  network: [
    ["names.ts", "repair-timer.ts"],
    ["kernel"],
    ["isolation"],
    ["firewall", "ports"],
    ["ipv6-only"],
  ],
  overlay: [
    ["state", "migrations"],
    ["fast-path", "probes", "tunnel"],
    ["networks"],
    ["sandboxes"],
    ["flows"],
    ["host"],
  ],
};

const banned = [
  /\bDate\.now\b/,
  /\bnew Date\(\)/,
  /(?<![.\w])setTimeout\(/,
  /(?<![.\w])setInterval\(/,
  /\bMath\.random\b/,
  /\bprocess\.env\b/,
  /\bprocess\.exit\b/,
];
const mayUseBanned = [
  "base",
  "daemon",
  "cli",
  "client",
  "operations",
  "console",
  "platform/backups/restic/process.ts",
];

const matchesMessage = [
  /\.(test|exec)\([^()]*\b(message|err|errorMessage)\b/i,
  /(\b(message|err)|errorMessage\(\w+\))\??\.(includes|startsWith|endsWith|match)\(\s*["`/]/i,
  /\.(message|err) [!=]== ("\w+ |\w+Message\b)/i,
];
/** These read stored texts, dockerd, the kernel, Node, libraries and other programs. */
const mayMatchMessages = [
  // Redacts the texts of other programs.
  "rest/access/values/redact-message.ts",
  // Replaces the ids in Docker's texts, which the leader must keep.
  "rest/name-ids.ts",
  "platform/monitoring/manager/history/store/segment-files.ts",
  "api/syntax/reasons/from-texts.ts",
  "store/migrations/reason-texts.ts",
  "base/errors.ts",
  "project/load/parse.ts",
  "client/connection/open-transport.ts",
  "daemon/cluster/request-membership.ts",
  "local-networks/endpoint-links.ts",
  "network/firewall/other-firewalls.ts",
  "raft/transport/peer.ts",
  "platform/storage/worker/transfer/copy-receiver.ts",
];
const subfoldersMax = 16;
const linesMax = 400;
const readmeLinesMax = 40;

const root = findRoot();
const source = join(root, "src");
const files = readdirSync(source, { recursive: true, encoding: "utf8" })
  .filter((path) => /\.(tsx?|css)$/.test(path) && !path.startsWith("gen/"))
  .map((path) => ({ path, text: withoutComments(readFileSync(join(source, path), "utf8")) }));
const folders = [...new Set(files.map(({ path }) => folderOf(path)))].filter(
  (name) => name !== undefined,
);

const resources = new Set(allRoutes.map(({ pattern }) => pattern.split("/")[1]));
const apiPath = new RegExp(`["\`]/(api/)?(${[...resources].join("|")})[/?$"\`]`);
const rawCall = /\b(client|api|forStreaming\(\))\s*\.(get|post|delete|stream|hijack)[<(]/i;

describe("the source tree", () => {
  it("imports only downward", () => {
    const wrong = files.flatMap(({ path, text }) =>
      importsOf(path, text)
        .filter((target) => !isAllowed(path, target))
        .map((target) => `${path} imports ${target}`),
    );
    assert.deepEqual(wrong, []);
  });

  it("imports only downward inside the folders that have layers", () => {
    const wrong = files.flatMap(({ path, text }) =>
      importsOf(path, text)
        .filter((target) => runsUpward(path, target))
        .map((target) => `${path} imports ${target}`),
    );
    assert.deepEqual(wrong, []);
  });

  it("has no cycle between folders", () => {
    const imports = files.flatMap(({ path, text }) =>
      importsOf(path, text).map((target) => `${path} ${target}`),
    );
    assert.deepEqual(inCycles(imports), []);
  });

  it("has a core that imports nothing of the platform", () => {
    const importers = files.filter(({ path, text }) =>
      importsOf(path, text).some((target) => folderOf(target) === "platform"),
    );
    assert.deepEqual(
      new Set(importers.map(({ path }) => folderOf(path))),
      new Set(["platform", "builder", "disk", "rest", "daemon"]),
    );
  });

  it("has few subfolders in each folder of the daemon", () => {
    const all = files.flatMap(({ path }) =>
      path.split("/").map((_, at, names) => names.slice(0, at).join("/")),
    );
    const parents = [...new Set(all)].map((path) => dirname(path));
    const crowded = parents.filter(
      (parent) => parents.filter((other) => other === parent).length > subfoldersMax,
    );
    assert.deepEqual(
      [...new Set(crowded)].filter(
        (one) => ![".", "cli", "operations", "console/pages"].includes(one),
      ),
      [],
    );
  });

  it("takes time, chance and the process from what it is passed", () => {
    const wrong = files
      .filter(({ path }) => longestMatch(mayUseBanned, path) === undefined)
      .flatMap(({ path, text }) =>
        banned.filter((word) => word.test(text)).map((word) => `${path} uses ${word.source}`),
      );
    assert.deepEqual(wrong, []);
  });

  it("decides by typed reasons, and not by messages", () => {
    const wrong = files
      .filter(({ text }) => matchesMessage.some((pattern) => pattern.test(text)))
      .map(({ path }) => path)
      .filter((path) => !mayMatchMessages.includes(path));
    assert.deepEqual(wrong, []);
  });

  it("leaves the paths of the API to the client", () => {
    // The console's proxy passes on the paths that the client has built in the page.
    const wrong = files
      .filter(({ path }) => /^(cli|project|operations|console)\//.test(path))
      .filter(({ text }) => apiPath.test(text) || rawCall.test(text))
      .map(({ path }) => path);
    assert.deepEqual(wrong, ["console/server/proxy.ts"]);
  });

  it("has files of a readable length", () => {
    const wrong = files
      .map(({ path }) => ({ path, lines: lineCount(join(source, path)) }))
      .filter(({ lines }) => lines > linesMax);
    assert.deepEqual(wrong, []);
  });

  it("has a short README in every folder", () => {
    const wrong = folders.filter((name) => {
      const readme = join(source, name, "README.md");
      return !existsSync(readme) || lineCount(readme) > readmeLinesMax;
    });
    assert.deepEqual(wrong, []);
  });

  it("is mirrored by the folders of test/unit", () => {
    const tests = readdirSync(join(root, "test/unit"), { recursive: true, encoding: "utf8" });
    const withoutSource = tests
      .map((path) => dirname(path))
      .filter((folder) => !existsSync(join(source, folder)));
    // These test bench/, docs/ and test/support.
    assert.deepEqual(new Set(withoutSource), new Set(["bench", "docs", "support"]));
  });

  it("has no folder that the table does not know", () => {
    assert.deepEqual(
      folders.filter((name) => !(name in mayImport)),
      [],
    );
  });
});

describe("the tidy test", () => {
  it("finds what it looks for", () => {
    assert.deepEqual(importsOf("store/x.ts", 'import { a } from "../manager/a.ts";'), [
      "manager/a.ts",
    ]);
    assert.deepEqual(importsOf("store/x.ts", 'await import("./y.ts");'), ["store/y.ts"]);
    assert.equal(isAllowed("store/x.ts", "manager/a.ts"), false);
    assert.equal(isAllowed("store/x.ts", "rpc/load-proto.ts"), true);
    assert.equal(isAllowed("store/x.ts", "rpc/server.ts"), false);
    assert.equal(isAllowed("raft/core/raft.ts", "raft/storage/codec.ts"), false);
    assert.equal(isAllowed("raft/storage/codec.ts", "raft/core/raft.ts"), true);
    assert.equal(isAllowed("platform/sites/worker/x.ts", "platform/sites/manager/a.ts"), false);
    assert.equal(isAllowed("platform/sites/manager/x.ts", "platform/exec/worker/a.ts"), false);
    assert.equal(isAllowed("platform/sites/manager/x.ts", "platform/sites/model/a.ts"), true);
    assert.equal(isAllowed("console/pages/x.ts", "console/server/a.ts"), false);
    assert.equal(runsUpward("platform/storage/worker/x.ts", "platform/backups/worker/a.ts"), true);
    assert.equal(runsUpward("manager/control/x.ts", "manager/allocator/a.ts"), false);
    assert.equal(runsUpward("manager/manager.ts", "manager/control/a.ts"), false);
    assert.equal(runsUpward("manager/allocator/x.ts", "manager/control/a.ts"), true);
    assert.equal(runsUpward("manager/logs/x.ts", "manager/exec/a.ts"), true);
    assert.equal(runsUpward("manager/control/x.ts", "manager/manager.ts"), true);
    assert.equal(runsUpward("manager/unlisted/x.ts", "manager/common/a.ts"), true);
    const cycle = ["r/a/1.ts r/b/deep/1.ts", "r/b/2.ts r/c.ts", "r/c.ts r/a/2.ts"];
    assert.deepEqual(inCycles([...cycle, "r/d/1.ts r/a/1.ts", "r/a/1.ts r/a/2.ts"]), cycle);
    assert.deepEqual(inCycles(cycle.slice(1)), []);
    assert.ok(banned.some((word) => word.test(" setTimeout(f, 1)")));
    assert.ok(!banned.some((word) => word.test("clock.setTimer(1, f); socket.setTimeout(5)")));
    for (const code of ["/x/.test(status.err)", 'Message?.includes("x")', 'e.message === "a b"'])
      assert.ok(
        matchesMessage.some((pattern) => pattern.test(code)),
        code,
      );
    assert.ok(apiPath.test('ask("/nodes/" + id)') && !apiPath.test('"/console/stream"'));
    assert.equal(withoutComments("a // Date.now\n/* x */b"), "a \nb");
  });
});

/** Paths below src/ of what a file imports from there; type imports count too. */
function importsOf(path: string, text: string): string[] {
  const found = text.matchAll(/(?:from\s+|import\s*\(?\s*)"(\.[^"]+)"/g);
  return Array.from(found, (match) =>
    relative(source, join(source, dirname(path), match[1] ?? "")),
  );
}

function isAllowed(path: string, target: string): boolean {
  const folder = folderOf(path);
  // The entry files beside the folders only start a program.
  if (folder === undefined) return true;
  const own = longestMatch(Object.keys(mayImport), path) ?? folder;
  const narrow = longestMatch(Object.keys(onlyWithin), path);
  // The parts of these folders run in different places.
  const itself = ["platform", "console"].includes(folder) ? own : folder;
  const allowed =
    narrow === undefined ? [itself, ...(mayImport[own] ?? [])] : (onlyWithin[narrow] ?? []);
  return longestMatch(allowed, target) !== undefined;
}

/** A folder that no row names may import none of its siblings, and none of them may import it. */
function runsUpward(path: string, target: string): boolean {
  const [folder = "", from = "", ...below] = path.split("/");
  const [targetFolder, to = ""] = target.split("/");
  const rows = innerLayers[folder];
  if (rows === undefined || targetFolder !== folder || from === to) return false;
  const rowOf = (part: string): number => rows.findIndex((row) => row.includes(part));
  if (below.length === 0 && rowOf(from) < 0) return false;
  return rowOf(to) < 0 || rowOf(to) >= rowOf(from);
}

/** The imports, each as "FILE TARGET", that lie on a cycle between the entries of one folder, at any depth. */
function inCycles(imports: readonly string[]): string[] {
  const edges = imports.map((text) => {
    const [from = [], to = []] = text.split(" ").map((path) => path.split("/"));
    const depth = from.findIndex((name, index) => name !== to[index]) + 1;
    return { text, from: from.slice(0, depth).join("/"), to: to.slice(0, depth).join("/") };
  });
  const next = new Map<string, Set<string>>();
  for (const { from, to } of edges) next.set(from, (next.get(from) ?? new Set<string>()).add(to));
  return edges.flatMap(({ text, from, to }) => {
    const reached = new Set([to]);
    for (const part of reached) for (const other of next.get(part) ?? []) reached.add(other);
    return reached.has(from) ? text : [];
  });
}

function longestMatch(prefixes: readonly string[], path: string): string | undefined {
  return prefixes
    .filter((prefix) => path === prefix || path.startsWith(`${prefix}/`))
    .sort((a, b) => b.length - a.length)[0];
}

function folderOf(path: string): string | undefined {
  return path.includes("/") ? path.split("/")[0] : undefined;
}

/** Good enough for our sources: a string that looks like a comment is cut too. */
function withoutComments(text: string): string {
  return text.replaceAll(/\/\*[\s\S]*?\*\//g, "").replaceAll(/(?<![:"'`\w])\/\/.*$/gm, "");
}

function lineCount(path: string): number {
  return readFileSync(path, "utf8").split("\n").length - 1;
}

function findRoot(): string {
  let folder = dirname(fileURLToPath(import.meta.url));
  while (!existsSync(join(folder, "package.json"))) folder = dirname(folder);
  return folder;
}
