import { createSecureContext } from "node:tls";
import { CommanderError } from "commander";
import { pino } from "pino";
import { systemClock } from "../base/clock.ts";
import { collectGarbage } from "../base/collect-garbage.ts";
import { errorMessage, isClusterError } from "../base/errors.ts";
import { returnFreedMemory, useSmallBufferPools } from "../base/freed-memory.ts";
import { adaptV8ToLoad, shortenMinorCollections } from "../base/heap.ts";
import { protectFromOomKiller } from "../base/kernel/oom-protection.ts";
import { skipThreadCleanupOnExit } from "../base/kernel/skip-thread-cleanup.ts";
import { fileStepArgument, serveFileStep } from "../base/user-paths/file-step.ts";
import { debugArgument } from "../runtime/debug/debug-containers.ts";
import { superviseDebug } from "../runtime/debug/supervisor.ts";
import { remountArgument, remountSocket } from "./api/mounted-sockets.ts";
import { type DaemonConfig, readConfig } from "./config/config.ts";
import { checkForeignFolders } from "./config/foreign-folders.ts";
import { nonRootMessage } from "./config/option-checks.ts";
import { type Daemon, startDaemon } from "./daemon.ts";
import { fileSteps } from "./file-steps.ts";
import { isMachineShuttingDown } from "./machine-shutdown.ts";

// The daemon also runs this program as a child process, with a first argument that selects the job.
if (process.argv[2] === remountArgument) remountSocket();
// The bundle is a script without top-level await. An unhandled rejection still terminates the process.
if (process.argv[2] === fileStepArgument) void serveFileStep(fileSteps);
else if (process.argv[2] === debugArgument)
  void keepProcessAlive(superviseDebug(systemClock)).then(process.exit);
else void main();

async function main(): Promise<void> {
  let daemon: Daemon | undefined;
  tuneRuntime(() => daemon?.isInSwarm() === true);
  const { config, warnings: optionWarnings } = configOrExit();
  // Checks whether the daemon's folders contain the files of another program.
  const folderCheck = checkForeignFolders(config);
  if (folderCheck.refusal !== undefined) exitWithError(folderCheck.refusal);
  const warnings = optionWarnings.concat(folderCheck.warning ?? []);
  const log = pino({
    level: config.logLevel,
    redact: ["token", "key", "unlockKey", "*.token", "*.privateKeyPem", "*.caKey"],
  });
  if (config.validateOnly) {
    const verdict = config.unapplied.some(({ affectsSecurity }) => affectsSecurity)
      ? "skepd starts with this configuration, but the options above are not in force"
      : "configuration OK";
    process.stdout.write(`${warnings.map((text) => `WARNING: ${text}\n`).join("")}${verdict}\n`);
    return;
  }
  for (const warning of warnings) log.warn({}, warning);
  const refusal = nonRootMessage(process.geteuid?.() ?? 0);
  if (refusal !== undefined) exitWithError(refusal);
  if (!protectFromOomKiller()) {
    log.info(
      {},
      "without CAP_SYS_RESOURCE, only the limits of containers keep the OOM killer from the daemon",
    );
  }
  skipThreadCleanupOnExit();
  const starting = keepProcessAlive(startDaemon(config, log));
  // An unhandled rejection is a bug, but the node still needs its daemon.
  process.on("unhandledRejection", (error) => log.error({ err: error }, "unhandled rejection"));
  setImmediate(warmUp);
  let stopping = false;
  for (const signal of ["SIGTERM", "SIGINT", "SIGPWR"] as const) {
    process.on(signal, () => {
      if (stopping) process.exit(1); // a second signal exits immediately
      stopping = true;
      log.info({ signal }, "stopping");
      stopDaemon(signal, starting, daemon).then(
        () => process.exit(0),
        (error: unknown) => {
          log.error({ err: error }, "the daemon did not stop cleanly");
          process.exit(1);
        },
      );
    });
  }
  daemon = await starting.catch((error: unknown) => {
    // A ClusterError tells the operator what to do. Other errors are bugs, so their stack trace is logged.
    const err = isClusterError(error) ? error.message : error;
    log.fatal({ err }, "the daemon could not start");
    exitWithError(errorMessage(error));
  });
}

/** Tunes V8 and malloc for a long-running process that needs short pauses and little memory. */
function tuneRuntime(isInSwarm: () => boolean): void {
  // V8's garbage collector.
  shortenMinorCollections();
  // `swarm init` and `swarm join` run much code for the first time, and the code cache has compiled it for them.
  adaptV8ToLoad(() => !isInSwarm());
  // glibc's malloc returns freed memory to the kernel.
  returnFreedMemory();
  useSmallBufferPools();
}

/**
 * Does one-time work that would otherwise slow down the first `swarm init`, `join` or pull. It runs while startup is
 * waiting for the disk and for nft.
 */
function warmUp(): void {
  // The first TLS context parses all of Node's root certificates.
  createSecureContext();
  // Frees the code cache and the copy of the source left over from loading, a tenth of the daemon's memory.
  collectGarbage("all");
}

/**
 * Stops the daemon. Containers keep running unless the machine is shutting down, as reported by systemd or by SIGPWR.
 */
async function stopDaemon(
  signal: NodeJS.Signals,
  starting: Promise<Daemon>,
  started: Daemon | undefined,
): Promise<void> {
  // Keeps the process alive: its servers close before the last container has stopped.
  setInterval(() => {}, 60_000);
  const isHostShutdown = signal === "SIGPWR" || (await isMachineShuttingDown());
  if (!isHostShutdown) return await started?.stop();
  const daemon = await starting;
  await daemon.shutDown();
}

// The clock's timers alone do not keep a process alive.
function keepProcessAlive<T>(work: Promise<T>): Promise<T> {
  const timer = setInterval(() => {}, 60_000);
  return work.finally(() => clearInterval(timer));
}

function exitWithError(reason: string): never {
  process.stderr.write(`skepd: ${reason}\n`);
  process.exit(1);
}

function configOrExit(): { config: DaemonConfig; warnings: string[] } {
  try {
    return readConfig(process.argv.slice(2));
  } catch (error) {
    if (error instanceof CommanderError) process.exit(error.exitCode); // commander has printed the reason
    exitWithError(errorMessage(error));
  }
}
