import assert from "node:assert/strict";
import { folderLabel } from "../../../../../../src/api/syntax/project-files/marks.ts";
import { silentLogger } from "../../../../../../src/base/log.ts";
import type { Task } from "../../../../../../src/gen/skep/Task.ts";
import {
  TaskFiles,
  type TaskFilesDeps,
} from "../../../../../../src/platform/storage/worker/mounts/task-files.ts";
import type { AssignmentSet } from "../../../../../../src/worker/agent/assignment-set.ts";
import type { PrepareMounts } from "../../../../../../src/worker/volumes/mount-preparer.ts";
import type { Volumes } from "../../../../../../src/worker/volumes/volumes.ts";
import { aTask, aTaskSpec } from "../../../../../support/fakes/builders.ts";
import { tempFolder } from "../../../../../support/folders.ts";
import { partOf } from "../../../../../support/tables.ts";

const { signal } = new AbortController();
const labels = { [folderLabel]: "./data" };

function aTaskWith(targets: string[]): Task {
  const secrets = targets.map((name) => ({ secretName: "archive", file: { name } }));
  return aTask({
    spec: aTaskSpec({
      container: {
        secrets,
        mounts: [{ type: "VOLUME", source: "data", target: "/data", volume: { labels } }],
      },
    }),
  });
}

// The node has no secrets, so an attempt to read the project's files fails.
function filesOnNode(): TaskFiles {
  const root = tempFolder("task-files");
  return new TaskFiles(
    partOf<TaskFilesDeps>({
      stateDir: root,
      log: silentLogger,
      assignments: () => partOf<AssignmentSet>({ secret: new Map(), isComplete: true }),
      runtime: { spec: () => partOf<ReturnType<TaskFilesDeps["runtime"]["spec"]>>({ mounts: [] }) },
      volumes: {
        mountFolderOf: () => root,
        find: async () => partOf<Awaited<ReturnType<Volumes["find"]>>>({ mountpoint: root }),
        copies: { change: async (_name, work) => await work(), activeCopy: () => undefined },
      },
    }),
  );
}

describe("the archive of a project's folder", () => {
  const rows: Record<string, [targets: string[], isMounted: boolean, isLaid: boolean]> = {
    "is mounted by itself": [["files:/app"], true, false],
    "is laid into its volume before each start": [["lay:/data"], false, true],
    "is laid into no volume at another path": [["lay:/other"], false, false],
    "is not laid again after an import": [["import:/data"], false, false],
    "is no ordinary secret": [["password"], false, false],
  };
  const check = (isRead: boolean, work: Promise<unknown>) =>
    isRead ? assert.rejects(work, /secret archive/) : work;
  for (const [name, [targets, isMounted, isLaid]] of Object.entries(rows))
    it(name, async () => {
      const [files, task] = [filesOnNode(), aTaskWith(targets)];
      await check(
        isMounted,
        files.prepare(
          task,
          "",
          partOf<PrepareMounts>({ mounts: [], imageVolumes: [] }),
          signal,
          async () => [],
        ),
      );
      await check(isLaid, files.beforeStart(task, signal));
    });
});
