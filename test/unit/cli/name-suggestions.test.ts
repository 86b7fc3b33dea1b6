import assert from "node:assert/strict";
import type { Argument } from "commander";
import { stackLabel } from "../../../src/api/syntax/stack-label.ts";
import { suggestNames } from "../../../src/cli/project/name-suggestions.ts";
import { ApiClient } from "../../../src/client/connection/client.ts";
import { completeObject } from "../../../src/store/object-codecs.ts";
import { ControlDaemon } from "../../support/cluster/control-daemon.ts";
import { aSession } from "../../support/fakes/session.ts";
import { tempFolder } from "../../support/folders.ts";
import { allCommands } from "../../support/manual/cli-commands.ts";
import { GuardedApi } from "../rest/access/guarded-api.ts";

const names = { stack: "blog", node: "host1", volume: "blog_data", service: "blog_web" };
const typos = { stack: "blgo", node: "hots1", volume: "blog_dtaa", service: "blog_wbe" };
type Kind = keyof typeof names;

/** These take the name of a stack that need not exist yet. */
const forNewStacks = ["deploy", "stack deploy", "stack config", "stack diff", "env import"];
/** What a command needs besides its required arguments to get as far as the daemon. */
const moreWords: Readonly<Record<string, readonly string[]>> = {
  "env unset": ["A"],
  "node update": ["--label-add=a=b"],
};

describe("a mistyped name", () => {
  const start = process.cwd();
  let daemon: ControlDaemon;

  beforeEach(async () => {
    daemon = await ControlDaemon.start();
    const { node } = daemon.served;
    const empty = { volumeBackups: async () => [], forgetBackups: async () => 0 };
    Object.assign(node, { repository: { ...node.repository, ...empty } });
    const label = `--label=${stackLabel}=blog`;
    await daemon.skep("service", "create", "-d", "--name=blog_web", label, "busybox");
    const home = { nodeId: "nodeabcdefghijklmnopqrstu", copyId: "copy" };
    const volume = { id: names.volume, name: names.volume, home };
    daemon.memory.seed("volume", completeObject("volume", volume));
    process.chdir(tempFolder("typos"));
  });
  afterEach(async () => {
    process.chdir(start);
    await daemon.stop();
  });

  for (const kind of ["stack", "node", "volume"] as const) {
    it(`of a ${kind} gets a hint from every command that takes one`, async () => {
      const lines = await linesWithTypo(kind);
      assert.ok(lines.length > 5);
      const without: string[] = [];
      for (const words of lines) {
        const { output } = await daemon.skep(...words);
        if (!output.includes(`Did you mean the ${kind} ${names[kind]}?`))
          without.push(`${words.join(" ")}: ${output}`);
        if (words[1] === "set") await daemon.skep("env", "unset", "--all", "-p", typos.stack);
      }
      assert.deepEqual(without, []);
    }).timeout(60_000);
  }

  for (const [line, wantedCode, want] of [
    ["env ls -p blgo", 0, /^WARNING: there is no stack blgo\n {2}Did you mean .*\nNAME /],
    ["env ls -q -p other", 0, /^WARNING: there is no stack other$/],
    ["env ls -p blog", 0, /^NAME /],
    ["env set -p blog2 A=1", 0, /Stored A/],
    ["stack rm other", 0, /^Nothing found in stack: other$/],
    ["stack history blog", 1, /makes them$/],
    ["swarm silence hots1", 0, /Did you mean the node host1\?/],
    ["volume cp blog_dtaa:/a .", 1, /Did you mean the volume blog_data\?/],
    ["timeline blgo", 1, /Did you mean the stack blog\?/],
    ["node inspect host1 hots1", 1, /not found\n {2}Did you mean the node host1\?$/],
    ["service ps -p blgo web", 1, /not found\n {2}Did you mean the stack blog\?$/],
  ] as const) {
    it(`leaves "${line}" with exit code ${wantedCode}`, async () => {
      const { exitCode, output } = await daemon.skep(...line.split(" "));
      assert.match(output, want);
      assert.equal(exitCode, wantedCode);
    });
  }

  for (const [rights, isShown] of [
    ["deploy=blog", true],
    ["deploy=shop", false],
  ] as const) {
    it(`gets ${isShown ? "a" : "no"} hint with the right ${rights}`, async () => {
      const api = new GuardedApi(daemon, `ci: ${rights}`);
      const client = new ApiClient("unix:///unused");
      client.get = (path) => api.allowed("ci", `GET ${path}`);
      for (const kind of ["stack", "service", "volume"] as const) {
        const hint = await suggestNames(aSession({ client }), [
          { name: typos[kind], kinds: [kind] },
        ]);
        assert.equal(hint, isShown ? `\n  Did you mean the ${kind} ${names[kind]}?` : "");
      }
    });
  }
});

/** A command line for each argument and flag that takes the kind. Its other names are correct. */
async function linesWithTypo(kind: Kind): Promise<string[][]> {
  const lines: string[][] = [];
  for (const { path, command } of await allCommands()) {
    if (forNewStacks.includes(path)) continue;
    const { registeredArguments: all, options } = command;
    const line = (flags: readonly string[], mistyped?: Argument) => [
      ...path.split(" "),
      ...flags,
      ...(moreWords[path] ?? []),
      ...all
        .filter((each) => each.required || each === mistyped || each.name() === "volume")
        .map((each) => (each === mistyped ? typos[kind] : wordFor(each, kind === "stack"))),
    ];
    for (const argument of all)
      if (argument.name().split("|").includes(kind)) lines.push(line([], argument));
    for (const { flags, long } of options) {
      // Without a backup, a restore ends before it looks at these flags.
      const isUnread = path === "volume restore" && long !== "--project-name";
      if (flags.endsWith(`<${kind}>`) && !isUnread) lines.push(line([`${long}=${typos[kind]}`]));
    }
  }
  return lines;
}

function wordFor(argument: Argument, isShort: boolean): string {
  const kind = argument.name().replace("container", "service");
  const name = Object.entries(names).find(([each]) => kind.includes(each))?.[1];
  const word = isShort ? name?.replace("blog_", "") : name;
  if (kind.includes("=")) return `${word}=1`;
  if (kind === "source") return `${isShort ? "data" : names.volume}:/a`;
  return word ?? (kind === "variable" ? "A=1" : "80");
}
