import { once } from "node:events";
import { createRequire } from "node:module";
import { setTimeout as sleep } from "node:timers/promises";
import { getEnvironmentData, isMainThread, setEnvironmentData } from "node:worker_threads";
import { must } from "../../../src/base/assert.ts";
import { CallThread, serveCalls } from "../../../src/base/async/call-thread.ts";
import { skipThreadCleanupOnExit } from "../../../src/base/kernel/skip-thread-cleanup.ts";

// Ends a thread while that loads koffi. Usage: native-thread-main idle|cancel|exit|throw

if (isMainThread) await endThread(process.argv[2]);
else loadSlowly();

async function endThread(how: string | undefined): Promise<void> {
  skipThreadCleanupOnExit();
  const isLoading = new Int32Array(new SharedArrayBuffer(4));
  setEnvironmentData("isLoading", isLoading);
  const thread = new CallThread(new URL(import.meta.url), how === "idle" ? 1 : 60_000);
  const ended = once(process, "worker").then(([worker]) => once(worker, "exit"));
  thread.prepare();
  Atomics.wait(isLoading, 0, 0, 30_000);
  await sleep(20);
  if (how === "exit") process.exit(7);
  if (how === "throw") throw new Error("a bug");
  if (how === "cancel") thread.cancel();
  const giveUp = setTimeout(() => process.exit(2), 30_000);
  await ended;
  clearTimeout(giveUp);
}

/** Loads the addon again and again, so that the thread stays in it for as long as on a starved host. */
function loadSlowly(): void {
  const loaded = Object.keys(createRequire(import.meta.url).cache);
  const addon = must(
    loaded.find((path) => path.endsWith("koffi.node")),
    "koffi's addon",
  );
  const isLoading = getEnvironmentData("isLoading") as Int32Array;
  for (const untilMs = performance.now() + 300; performance.now() < untilMs;) {
    process.dlopen({ exports: {} }, addon);
    Atomics.store(isLoading, 0, 1);
    Atomics.notify(isLoading, 0);
  }
  serveCalls({}, { isInterruptible: true });
}
