import { conflictFailure } from "../../../../../../src/platform/deploys/manager/releases/file-conflicts.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { table } from "../../../../../support/tables.ts";

interface Given {
  /** The version of the files before the step, and in the task. The step has "v2". */
  readonly before?: string;
  readonly running?: string;
  readonly conflicts?: string;
  readonly preserve?: string;
}

table(
  "a conflict with a task's changes",
  ({ before = "v1", running = "v2", conflicts = "/site/a", preserve = "" }: Given) => {
    const taskSpec = (secretId: string) => ({
      container: {
        labels: { "skep.preserve": preserve },
        secrets: [{ secretId, file: { name: "lay:/site" } }],
      },
    });
    const { steps } = completeObject("release", {
      steps: [{ name: "web", spec: { task: taskSpec("v2") }, before: { task: taskSpec(before) } }],
    });
    const task = completeObject("task", {
      spec: taskSpec(running),
      status: { container: { conflicts } },
    });
    return steps.map(
      (step) => /changed (\S+);/.exec(conflictFailure(step, [task])?.message ?? "")?.[1],
    );
  },
  {
    "fails the step that edits the files": [{}, ["/site/a"]],
    "fails no other step": [{ before: "v2" }, [undefined]],
    "does not count in an old task": [{ running: "v1" }, [undefined]],
    "does not count in another mount": [{ conflicts: "/app.conf" }, [undefined]],
    "is settled for each path": [
      { conflicts: "/site/a,/site/b", preserve: "/site/a" },
      ["/site/b"],
    ],
  },
);
