import { inspect } from "node:util";
import koffi from "koffi";

/**
 * Lets the kernel end the threads that still run when this process exits. Node would terminate them, which aborts the
 * process if one is in native code, and waits for one that hangs in a system call. Listeners of "exit" that are added
 * later may not be called.
 */
export function exitPastThreads(): void {
  let threads = 0;
  process.on("worker", (worker) => {
    threads += 1;
    worker.once("exit", () => {
      threads -= 1;
    });
  });
  // Node prints an uncaught error only after the listeners of "exit".
  process.on("uncaughtExceptionMonitor", (error) => {
    if (threads > 0) process.stderr.write(`${inspect(error)}\n`);
  });
  process.on("exit", (code) => {
    if (threads > 0) koffi.load(null).func("void _exit(int status)")(code);
  });
}
