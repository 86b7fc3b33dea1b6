import { readlinkSync } from "node:fs";
import { registerHooks } from "node:module";
import { resolve } from "./stand-ins/hooks.ts";

// The README of this folder says how to run it.

if (
  process.ppid > 1 &&
  readlinkSync("/proc/self/ns/mnt") === readlinkSync(`/proc/${process.ppid}/ns/mnt`)
)
  throw new Error("start this program with `unshare --mount`, so that its mounts end with it");
// Most errors are expected here, and collecting their stack traces would take much of the time.
Error.stackTraceLimit = 0;
registerHooks({ resolve });
const { runSeeds } = await import("./seeds.ts");
process.exit((await runSeeds()) ? 0 : 1);
