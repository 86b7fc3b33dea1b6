import { decideRun } from "../../../../../src/manager/orchestrator/runs/run-facts.ts";
import { aService, aServiceSpec } from "../../../../support/fakes/builders.ts";
import { stateWith } from "../../../../support/fakes/states.ts";
import { table } from "../../../../support/tables.ts";

// "IMAGE COMMAND VARIABLE…"
function specOf(text: string) {
  const [image = "", command = "", ...env] = text.split(" ");
  const task = { container: { image, args: [command], env } };
  return aServiceSpec({ task, replicatedJob: { totalCompletions: 1 } });
}

table(
  "`skep env` for a job that was rolled back",
  ([ran, current, next]: [string, string, string]) => {
    const job = aService({
      spec: specOf(current),
      lastRun: { spec: specOf(ran), isOtherVersion: true },
    });
    return decideRun(stateWith({ service: [job] }), job, specOf(next), { cause: "variables" });
  },
  {
    "does not run its restored image": [["v2 up A=1", "v1 up A=1", "v1 up A=2"], "keep"],
    "nor its restored command": [["v1 to2 A=1", "v1 to1 A=1", "v1 to1 A=2"], "keep"],
    "even if that uses the variable": [["v1 to2-a", "v1 to1-a", "v1 to1-b"], "keep"],
    "nor with another restored variable": [["v1 up TO=2", "v1 up TO=1", "v1 up A=1 TO=1"], "keep"],
    "runs it to correct a password": [["v1 up PW=bad", "v1 up PW=old", "v1 up PW=new"], "run"],
    "runs an image that it selects": [["v2 up", "v1 up", "v3 up"], "run"],
  },
);
