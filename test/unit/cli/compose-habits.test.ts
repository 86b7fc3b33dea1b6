import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { stackLabel } from "../../../src/api/syntax/stack-label.ts";
import type { ReleaseProgressJson } from "../../../src/api/wire/release.ts";
import { equivalents, projectEquivalent } from "../../../src/cli/help/compose-commands.ts";
import { guessCommands, synonyms } from "../../../src/cli/help/guessed-commands.ts";
import { makeProgram } from "../../../src/cli/program.ts";
import { ApiClient } from "../../../src/client/connection/client.ts";
import { releaseProgress } from "../../../src/operations/releases/release-progress.ts";
import { ControlDaemon } from "../../support/cluster/control-daemon.ts";
import { aSession } from "../../support/fakes/session.ts";
import { tempFolder } from "../../support/folders.ts";
import { assertAccepted } from "../../support/manual/advised-commands.ts";

/** A command line, its exit code, and what its output or the streams that it reads must have. */
type Row = readonly [string, number, RegExp];

const inProject: readonly Row[] = [
  ["up -d --build", 1, /`skep deploy`/],
  ["down -v", 1, /`skep stack rm shop`/],
  ["ps", 0, /^CONTAINER ID.*Note: .*`skep stack ps`/s],
  ["logs", 0, /\/stacks\/shop\/logs/],
  ["logs web worker", 0, /\/stacks\/shop\/logs.*shop_web.*shop_worker/],
  ["logs web cache", 1, /stack shop has no service cache; it has web, worker/],
  ["exec -T web sh", 1, /shop_web has no running task/],
  ["run --rm web sh", 1, /`skep service run web COMMAND`/],
  ["build", 1, /`skep deploy` builds/],
  ["pull", 1, /`skep deploy --pull`/],
  ["push", 1, /`skep deploy` brings/],
  ["restart -d web", 0, /^shop_web$/],
  ["restart -d", 0, /^shop_web\nshop_worker$/],
  ["service restart", 1, /missing required argument/],
  ["stop -d web", 0, /^Stopping service shop_web$/],
  ["start -d web", 0, /^Starting service shop_web$/],
  ["scale -d web=3", 0, /shop_web scaled to 3/],
  ["config", 0, /`skep stack config`/],
  ["top web", 0, /^NAME +NODE/],
  ["top cache", 125, /or the name of a service/],
  ["stats", 1, /`skep top`/],
  ["images", 0, /^REPOSITORY.*`skep stack services`/s],
  ["ls", 1, /`skep stack ls`/],
  ["rm -f web", 1, /`skep service rm SERVICE`/],
  ["kill web", 1, /`skep stop web`/],
  ["cp web:/a .", 1, /`skep volume cp /],
  ["port web 80", 1, /`skep stack services`/],
  ["volume ls", 0, /^VOLUME NAME.*`skep volume ls --cluster`/s],
  ["inspect -f {{.Spec.Name}} web", 0, /^shop_web$/],
  ["compose down", 1, /`skep stack rm shop`/],
  ["-f other.yaml up", 125, /-f follows the command/],
  ["scale -d web=5 wbe=2", 1, /^(?!.*scaled).*wbe not found/s],
  ["-f other.yaml logs", 125, /--file/],
  ["deploy --wait --scale=web=2", 125, /always waits.*`skep scale /s],
  ["events --json", 125, /--format json/],
  ["events web", 1, /--filter service=shop_web`/],
  ["exec -d web sh", 125, /service run -d/],
  ["service run --service-ports web sh", 125, /service forward/],
  ["stop -t 1", 125, /stop_grace_period/],
  ["exec --index 2 web sh", 125, /web\.2/],
  ["stack config -q", 125, /only checks/],
  ["swarm silence web", 0, /^The silence lasts/],
  ["swarm unsilence shop_web", 0, /has ended/],
  ["swarm silence wbe", 0, /no node, .* is named wbe/],
  ["scale -d -p blog web=2", 0, /blog_web scaled to 2/],
  ["down -p blog", 1, /`skep stack rm STACK`/],
  ...[
    ..."ps logs inspect rm update rollback restart failures pause resume rebalance"
      .split(" ")
      .map((verb) => `service ${verb} wbe`),
    ...["service exec wbe.1 sh", "service forward wbe 80", "scale wbe=2", "restart -p shop wbe"],
    ...["logs wbe", "exec wbe sh", "inspect wbe", "stack ps wbe", "route logs wbe"],
    ...["route top wbe", "timeline wbe"],
  ].map((line): Row => [line, 1, /wbe.*\n {2}Did you mean the service shop_web\?/]),
  ["service run wbe", 125, /Did you mean the service shop_web\?/],
  ["service debug wbe", 125, /Did you mean the service shop_web\?/],
  ["top wroker", 125, /Did you mean the service shop_worker\?/],
  ["swarm silence wroker", 0, /Did you mean the service shop_worker\?/],
  ["service ps cache", 1, /^(?!.*Did you mean)/s],
  ["service update --network-add none-such web", 1, /^(?!.*Did you mean)/s],
];

const elsewhere: readonly Row[] = [
  ["logs -p shop", 0, /\/stacks\/shop\/logs/],
  ["logs shop_web shop_worker", 0, /\/stacks\/shop\/logs.*shop_web.*shop_worker/],
  ["exec -p blog web sh", 1, /blog_web has no running task/],
  ["top -p blog --format {{.Name}}", 0, /^blog_web$/],
  ["stop -d blog_web", 0, /^Stopping service blog_web$/],
  ["restart -d web", 1, /service web not found\n.*blog_web or shop_web\?/],
  ["down", 1, /`skep stack rm STACK`/],
  ["backup", 1, /no command "backup".*skep swarm backup +# .*skep volume backup +# /s],
  ["silence web", 1, /^ +skep swarm silence /m],
  ["upgrade", 1, /^ +skep node upgrade /m],
  ["swarm upgrade", 1, /^ +skep node upgrade /m],
  ["doctor", 1, /^ +skep system doctor /m],
  ["certs", 1, /^ +skep route ls /m],
  ["restart", 125, /name a service/],
  ["ps", 0, /^(?!.*Note)/s],
];

for (const [place, rows] of [
  ["in a project's folder", inProject],
  ["outside of a project", elsewhere],
] as const) {
  describe(`the commands of Compose ${place}`, () => {
    const start = process.cwd();
    let daemon: ControlDaemon;

    before(async () => {
      daemon = await ControlDaemon.start();
      for (const name of ["shop_web", "shop_worker", "blog_web"]) {
        const label = `--label=${stackLabel}=${name.split("_")[0]}`;
        await daemon.skep("service", "create", "-d", `--name=${name}`, label, "busybox");
      }
      const folder = tempFolder("habits");
      if (rows === inProject)
        writeFileSync(join(folder, "compose.yaml"), "{name: shop, services: {web: {image: i}}}");
      process.chdir(folder);
    });
    after(async () => {
      process.chdir(start);
      await daemon.stop();
    });

    for (const [line, wantedCode, want] of rows) {
      it(`answer "skep ${line}"`, async () => {
        const { exitCode, output, streams } = await daemon.skep(...line.split(" "));
        assert.match([output, ...streams].join("\n"), want);
        assert.equal(exitCode, wantedCode, output);
      });
    }
  });
}

describe("the equivalents of Compose's commands", () => {
  it("are commands of skep", () =>
    assertAccepted([...equivalents.values()].flatMap((text) => text.match(/skep [^`]+/g) ?? [])));

  for (const line of [
    "build -t a .",
    "builder prune",
    "pull redis:7",
    "config ls",
    "volume ls --cluster",
  ])
    it(`are not named for "${line}"`, () =>
      assert.equal(projectEquivalent(line.split(" ")), undefined));
});

describe("the words that people guess", () => {
  it("lead to commands that exist", async () => {
    const program = await makeProgram([], () => assert.fail("no session is needed"), true);
    for (const [words, paths] of Object.entries(synonyms))
      for (const word of words.split(" "))
        for (const path of paths)
          assert.ok(guessCommands(word, program)?.includes(`skep ${path}  `), `${word}: ${path}`);
  });
});

describe("a deploy on a pipe", () => {
  it("prints outcomes and lasting reasons, but no progress", () => {
    const lines: string[] = [];
    let nowMs = 0;
    const show = releaseProgress(
      aSession({
        client: new ApiClient("unix:///unused"),
        print: (line) => lines.push(line),
        now: () => nowMs,
      }),
    );
    const steps: Partial<ReleaseProgressJson>[] = [
      { State: "waiting", Note: "for db" },
      { Note: "pulling 1 of 9 MB" },
      ...[0, 1, 1, 2].map((ReadyTasks) => ({ ReadyTasks, Note: "no suitable node" })),
      { State: "done" },
    ];
    for (const step of steps) {
      show({
        Progress: [
          { Name: "web", State: "working", ReadyTasks: 0, WantedTasks: 3, Note: "", ...step },
        ],
      });
      nowMs += 10_000;
    }
    assert.deepEqual(lines, ["web: no suitable node", "web: done"]);
  });
});
