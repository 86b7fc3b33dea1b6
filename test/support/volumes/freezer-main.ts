// Freezes one cgroup as a daemon does, and then waits to be killed. Arguments: the freezer file, the record, the limit.
import { systemClock } from "../../../src/base/clock.ts";
import { freezerOf } from "./writer-cgroup.ts";

const [file = "", record = "", limitMs = ""] = process.argv.slice(2);
const options = { limitMs: Number(limitMs), signal: new AbortController().signal };
setTimeout(() => process.exit(1), 60_000);
await freezerOf({ db: file }, record, systemClock).whileFrozen(["data"], options, async () => {
  process.stdout.write("frozen\n");
  await new Promise(() => {});
});
