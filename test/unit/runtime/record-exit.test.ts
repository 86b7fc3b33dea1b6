import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { Container } from "../../../src/runtime/container/container.ts";
import type {
  ContainerRecord,
  StoredSpec,
} from "../../../src/runtime/container/container-record.ts";
import { identifyProcess } from "../../../src/runtime/container/process-identity.ts";
import { recordExit } from "../../../src/runtime/container/record-exit.ts";
import { FolderLayout } from "../../../src/runtime/container-paths.ts";
import { tempFolder } from "../../support/folders.ts";

const gone = { pid: 2 ** 22 + 1, startTicks: "1" };

describe("the exit status of a container", () => {
  let root = "";
  let layout: FolderLayout;

  beforeEach(() => {
    root = tempFolder("exits");
    layout = new FolderLayout(join(root, "data"), join(root, "exec"));
    mkdirSync(layout.exits, { recursive: true });
  });

  const containerOf = (id: string, conmon: ContainerRecord["conmon"]): Container => {
    const folders = layout.container(id);
    mkdirSync(folders.data, { recursive: true });
    const record = { createdAtMs: 1, process: gone, conmon, startedAtMs: 2, exit: undefined };
    return new Container({ id } as StoredSpec, folders, record);
  };

  const look = async (container: Container) => {
    await recordExit(container, {
      cgroupVersion: "v1",
      cgroupOf: (id) => `/${id}`,
      killRest: async () => {},
      now: () => 3,
    });
    return container.record.exit;
  };

  it("is the one that conmon has written", async () => {
    writeFileSync(join(layout.exits, "a"), "7");
    const exit = await look(containerOf("a", gone));
    assert.equal(exit?.exitCode, 7);
    assert.equal(exit?.reason, undefined);
  });

  it("is not set while conmon runs and has not written it", async () => {
    const conmon = must(await identifyProcess(process.pid), "this process");
    assert.equal(await look(containerOf("a", conmon)), undefined);
  });

  it("is 137 with a reason when conmon has died", async () => {
    const exit = await look(containerOf("a", undefined));
    assert.equal(exit?.exitCode, 137);
    assert.equal(
      exit?.reason,
      "the exit code is unknown: the host restarted, or conmon was killed",
    );
  });

  it("is the one that conmon has written, even if conmon exits during the check", async () => {
    for (let round = 0; round < 40; round += 1) {
      const id = `c${round}`;
      const path = join(layout.exits, id);
      // Waits for a line: its identity must be read first.
      const script = `read go; echo 7 > ${path}.tmp; exec mv ${path}.tmp ${path}`;
      const child = spawn("/bin/sh", ["-c", script], { stdio: ["pipe", "ignore", "ignore"] });
      const container = containerOf(id, await identifyProcess(must(child.pid, "its pid")));
      child.stdin.end("\n");
      let exit = await look(container);
      while (exit === undefined) exit = await look(container);
      assert.equal(exit.exitCode, 7, `round ${round}`);
    }
  });
});
