import assert from "node:assert/strict";
import { join } from "node:path";
import { silentLogger } from "../../../../src/base/log.ts";
import { releasesOf } from "../../../../src/model/releases.ts";
import { releaseReconciler } from "../../../../src/platform/deploys/manager/releases/release-reconciler.ts";
import { releaseWrites } from "../../../../src/platform/wiring/manager/control/release-writes.ts";
import { ReconcileLoop } from "../../../../src/store/reconcile-loop.ts";
import type { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { tempFolder, writeFiles } from "../../../support/folders.ts";
import { seededRandom } from "../../../support/seeded-random.ts";

/** Without replicas, a release ends although no node runs tasks. */
export const idle = "image: images.test/a, deploy: { replicas: 0 }";

/** A folder with a project "shop". Returns the flags with which `deploy` finds it. */
export function checkout(compose: string, files: Readonly<Record<string, string>> = {}): string {
  const folder = tempFolder("variables");
  writeFiles(folder, { ...files, "compose.yaml": `name: shop\n${compose}` });
  return `-f ${join(folder, "compose.yaml")} --resolve-image never -d`;
}

/** The path of a file in the checkout that has these flags. */
export function fileIn(flags: string, name: string): string {
  return join(flags.split(" ")[1] ?? "", "..", name);
}

/** Commands against a leader in memory. No output may have a value that begins with "hunter". */
export class VariableStack {
  readonly daemon: ControlDaemon;
  readonly #loop: ReconcileLoop;

  constructor(daemon: ControlDaemon) {
    this.daemon = daemon;
    this.#loop = new ReconcileLoop(releaseReconciler(releaseWrites()), {
      ...daemon.memory,
      random: seededRandom(99),
      log: silentLogger,
    });
    this.#loop.start();
  }

  get view() {
    return this.daemon.memory.store.view();
  }

  async stop(): Promise<void> {
    process.exitCode = 0; // A diff sets it.
    await this.#loop.stop();
    await this.daemon.stop();
  }

  async skep(line: string, expected = 0): Promise<string> {
    const { output, exitCode } = await this.daemon.skep(...line.split(" "));
    assert.equal(exitCode, expected, output);
    assert.doesNotMatch(output, /hunter/i);
    await this.daemon.memory.clock.run(100);
    return output;
  }

  env(line: string, expected = 0): Promise<string> {
    return this.skep(`env ${line} -p shop -d`, expected);
  }

  container(name = "shop_web") {
    return this.view.byName("service", name)?.spec?.task?.container;
  }

  /** Makes the releases what version 0.4.0 has stored. */
  async dropInputs(): Promise<void> {
    await this.daemon.memory.store.update((tx) => {
      for (const { origin, ...release } of releasesOf(tx, "shop"))
        tx.update("release", { ...release, origin: origin && { ...origin, inputs: null } });
    });
  }
}
