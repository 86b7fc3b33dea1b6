import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { resolverFiles } from "../../../src/dns/control/protocol.ts";
import {
  applyUpdate,
  emptyState,
  planUpdate,
  type StateUpdate,
} from "../../../src/dns/control/resolver-state.ts";
import { Zones } from "../../../src/dns/process/zones.ts";
import { operator } from "../cluster/operator.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { DeployProject } from "../projects/deploy-project.ts";
import { until } from "../until.ts";

// The stacks "depot" and "stock" and the service "retried" have what versions store from 0.7.0 on: the inputs of earlier
// releases and of builds, the location behind a host path, and the outcomes of specs.

/** Has the symlink `current` while the state is made. The tests that open the state have only its target. */
export const releasedStock = "/var/backups/skep-released-stock";

const waitMs = 120_000;
const quick = "stop_grace_period: 0s, deploy: { update_config: { monitor: 1s } }";

const depot = (edition: string) => ({
  "compose.yaml": `
x-common: &common { environment: { LEVEL: $LEVEL, EDITION: ${edition} }, ${quick} }
services:
  skipped: { <<: *common, image: "released:1" }
  built: { <<: *common, build: { context: ., args: { FLAVOUR: $FLAVOUR } } }
`,
  Dockerfile: "FROM released:1\nARG FLAVOUR\nRUN echo $FLAVOUR > /flavour\n",
});

const stock = (folder: string) => ({
  "compose.yaml": `
services:
  shelf: { image: "released:1", volumes: ["${releasedStock}/${folder}:/shelf"], ${quick} }
`,
});

export async function makeDepot(manager: TestDaemon): Promise<void> {
  const { command, run } = operator(manager, "skep", "retried");
  await command("env set -p depot LEVEL=1 FLAVOUR=plain");
  await deploy(new DeployProject(manager, "depot", depot("first")));
  await command("env set -p depot --no-deploy FLAVOUR=salted");
  await deploy(new DeployProject(manager, "depot", depot("second")), "--no-build", "built");

  mkdirSync(join(releasedStock, "first"));
  symlinkSync("first", join(releasedStock, "current"));
  await command("node update --availability pause h1");
  await deploy(new DeployProject(manager, "stock", stock("current")));
  await command("node update --availability active h1");
  await command("service exec stock_shelf touch /shelf/item");
  await command("stack stop stock");

  const options = "--restart-delay 1h --stop-grace-period 0s --update-monitor 5s";
  await run(`create -q --name NAME --no-resolve-image ${options} -e VERSION=1 released:1`);
  await run("update -q --env-add VERSION=2 NAME");
  for (const version of [3, 4])
    await run(`update -q --env-add VERSION=${version} --args false NAME`, [1]);
}

/** Checks all that `makeDepot` has left. Without stored revisions, only two specs of `retried` are known. */
export async function checkDepot(manager: TestDaemon, hasRevisions: boolean): Promise<void> {
  await checkInputs(manager);
  await checkLocation(manager);
  const retried = operator(manager, "skep", "retried");
  assert.equal(
    await retried.history(),
    hasRevisions ? "4 failed, 3 failed, 2 completed, 1 completed" : "2 failed, 1 completed",
  );
  await retried.run("rollback -q NAME");
  await retried.serves("2", 1);
}

/** Copies the state of a node's DNS resolver, which is not in the data root, once that has the names of `web`. */
export async function saveResolverState({ host }: TestDaemon, file: string): Promise<void> {
  await until("the resolver's state", waitMs, () => {
    copyFileSync(join(host.stateDir, "x/dns", resolverFiles.snapshot), file);
    return readFileSync(file, "utf8").includes('"web.2.');
  });
}

/** A resolver that restarts after the package was replaced reads the file of the older one. */
export function checkResolverState(file: string): void {
  const saved: StateUpdate = JSON.parse(readFileSync(file, "utf8"));
  const state = applyUpdate(emptyState, saved);
  assert.deepEqual(JSON.parse(JSON.stringify(planUpdate(emptyState, state))), saved);
  const sandbox = [...state.sandboxes.values()].find(({ owner }) =>
    owner.ownNames.some((name) => name.startsWith("web.1.")),
  );
  const zone = new Zones().of(must(sandbox, "the sandbox of web.1"), state);
  const counts = ["web", "tasks.web", "db"].map((name) => zone.lookup(name)?.addresses.length);
  assert.deepEqual(counts, [1, 2, undefined]);
}

async function checkInputs(manager: TestDaemon): Promise<void> {
  const { command } = operator(manager, "skep", "");
  const pending = await command("env ls -p depot --format {{.Name}}={{.Pending}}");
  assert.match(pending, /^FLAVOUR=depot_built$/m);
  await command("env set -p depot LEVEL=2");
  const valuesOf = async (service: string) =>
    (await command(`service exec ${service} env`)).match(/^(EDITION|LEVEL)=.*/gm)?.sort();
  assert.deepEqual(await valuesOf("depot_skipped"), ["EDITION=first", "LEVEL=2"]);
  assert.deepEqual(await valuesOf("depot_built"), ["EDITION=second", "LEVEL=2"]);
}

/** The symlink is gone, so only the stored location tells that the new path has the service's data. */
async function checkLocation(manager: TestDaemon): Promise<void> {
  const { command } = operator(manager, "skep", "");
  await command("node update --availability pause h2");
  await deploy(new DeployProject(manager, "stock", stock("first")), "--detach");
  await command("stack start stock");
  const nodes = await command("service ps -f desired-state=running --format {{.Node}} stock_shelf");
  assert.equal(nodes, "h2\n", "a paused node gets only the tasks that are pinned to it");
  await command("node update --availability active h2");
}

function deploy({ daemon, folder }: DeployProject, ...args: string[]): Promise<string> {
  const line = ["deploy --resolve-image never -f", join(folder, "compose.yaml"), ...args];
  return operator(daemon, "skep", "").command(line.join(" "));
}
