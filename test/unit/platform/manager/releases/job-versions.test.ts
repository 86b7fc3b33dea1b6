import { isOtherVersion } from "../../../../../src/platform/manager/releases/job-versions.ts";
import { aServiceSpec } from "../../../../support/fakes/builders.ts";
import { table } from "../../../../support/tables.ts";

// "IMAGE COMMAND VARIABLE…"
function specOf(text: string) {
  const [image = "", command = "", ...env] = text.split(" ");
  return aServiceSpec({ task: { container: { image, args: [command], env } } });
}

table(
  "`skep env` holds a job back",
  ([lastRun, current, next]: [string, string, string]) =>
    isOtherVersion(specOf(lastRun).task, specOf(current), specOf(next)),
  {
    "not if it last ran as it is": [["v1 up A=1", "v1 up A=1", "v1 up A=2"], false],
    "after a rollback of its image": [["v2 up A=1", "v1 up A=1", "v1 up A=2"], true],
    "after a rollback of its command": [["v1 to2 A=1", "v1 to1 A=1", "v1 to1 A=2"], true],
    "also if the command uses the variable": [["v1 to2-a", "v1 to1-a", "v1 to1-b"], true],
    "after a rollback of another variable": [["v1 up TO=2", "v1 up TO=1", "v1 up A=1 TO=1"], true],
    "not to correct a wrong password": [["v1 up PW=bad", "v1 up PW=old", "v1 up PW=new"], false],
    "not for an image that the command selects": [["v2 up", "v1 up", "v3 up"], false],
  },
);
