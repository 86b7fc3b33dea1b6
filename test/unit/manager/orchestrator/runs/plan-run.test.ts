import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import {
  planRun,
  type RunFacts,
  specChanges,
} from "../../../../../src/manager/orchestrator/runs/plan-run.ts";
import { table } from "../../../../support/tables.ts";

// "CAUSE KIND CHANGE STATE VERSION"
function effectOf(text: string) {
  const [cause, kind, change, state = "completed", version = "same"] = text.split(" ");
  return planRun({ cause, kind, change, state, version } as RunFacts);
}

table("a deploy", effectOf, {
  "updates a service that has no runs": ["deploy service image", "update"],
  "runs another image": ["deploy job image", "run"],
  "runs other completions": ["deploy job size", "run"],
  "leaves a completed job alone": ["deploy job none", "keep"],
  "repeats no work for a label": ["deploy once settings", "keep"],
  "repeats a failed run": ["deploy job none failed", "run"],
  "repeats a failing run": ["deploy once none failing", "run"],
  "repeats an interrupted run": ["deploy job none interrupted", "run"],
  "runs the version that a rollback has restored": ["deploy job none completed other", "run"],
  "leaves a run under way alone": ["deploy job none underWay", "keep"],
  "replaces that of a changed job": ["deploy job settings underWay", "run"],
  "changes the settings of a running script in place": ["deploy once settings underWay", "update"],
  "does not run a scheduled job": ["deploy scheduled image", "keep"],
});

table("`skep env`", effectOf, {
  "runs a job with the new value": ["variables job container", "run"],
  "runs it after it has rejected a value": ["variables job container failed", "run"],
  "does not run it for a label": ["variables job settings", "keep"],
  "does not run a restored image": ["variables job container completed otherImage", "keep"],
  "runs an image that it selects": ["variables job image completed otherImage", "run"],
  "does not with a restored script": ["variables once image completed other", "keep"],
});

table("`service update`", effectOf, {
  "always runs a job": ["update job none", "run"],
  "runs a scheduled job only if forced": ["update scheduled restart", "run"],
  "does not otherwise": ["update scheduled image", "keep"],
  "runs a script for a restart": ["update once restart completed other", "run"],
  "runs further replicas of it": ["update once size", "run"],
  "does not repeat it for a label": ["update once settings", "keep"],
  "retries it after a failure": ["update once none failed", "run"],
  "does not retry a restored version for a label": ["update once settings failed other", "keep"],
});

table("going back", effectOf, {
  "rolls a service back": ["rollback service image", "update"],
  "lets a job's run go on": ["rollback job image underWay", "keep"],
  "stops what runs in place of a script": ["rollback once image underWay", "stop"],
  "leaves a script running that it does not change": ["rollback once settings underWay", "keep"],
  "stops the run of an undone release": ["undo job image underWay", "stop"],
  "ends its attempts": ["undo once image failing", "stop"],
  "keeps it from running when its service is started": ["undo job container interrupted", "stop"],
  "leaves a run that has ended": ["undo job image failed", "keep"],
  "leaves the run of a schedule": ["undo scheduled image underWay", "keep"],
});

table("a request", effectOf, {
  "runs a job": ["request job none completed other", "run"],
  "runs a scheduled job": ["request scheduled none", "run"],
  "is none for a new scheduled job": ["start scheduled image underWay", "keep"],
  "is made for a new job": ["start job image underWay", "run"],
});

describe("a run", () => {
  it("is never begun by a rotation, a rollback or an undo", () => {
    const choices = [
      ["rotation", "rollback", "undo"],
      ["once", "job", "scheduled"],
      specChanges,
      ["underWay", "failing", "interrupted", "completed", "failed"],
      ["same", "otherImage", "other"],
    ];
    const all = choices.reduce((texts, words) =>
      texts.flatMap((text) => words.map((word) => `${text} ${word}`)),
    );
    assert.deepEqual(new Set(all.map(effectOf)), new Set(["keep", "stop"]));
  });

  it("is decided on wherever a service gets another spec", () => {
    const forgetful = readdirSync("src", { recursive: true, encoding: "utf8" })
      .filter(
        (path) => /^(manager|platform).*\.ts$/.test(path) && !path.endsWith("replace-spec.ts"),
      )
      .filter((path) => {
        const text = readFileSync(join("src", path), "utf8");
        return (
          /\bwith(Updated|Scaled|Recorded|Restored|Reverted)Spec\(/.test(text) &&
          !text.includes("withRunEffect(")
        );
      });
    assert.deepEqual(forgetful, []);
  });
});
