import { basename, resolve } from "node:path";
import { must } from "../../base/assert.ts";
import { withDeadline } from "../../base/async/deadline.ts";
import { forEachLimited } from "../../base/async/for-each-limited.ts";
import type { Clock } from "../../base/clock.ts";
import { runCommand } from "../../base/command.ts";
import { errorMessage } from "../../base/errors.ts";
import { type LiveMount, replaceMount } from "../../base/kernel/replace-mount.ts";
import type { Logger } from "../../base/log.ts";
import type { ContainerRuntime } from "../../runtime/container-runtime.ts";

// A mount of a socket holds the socket, not its path, and a socket dies with its daemon. Each daemon therefore mounts
// its own in the containers that have an earlier one (decision 0056).

/** With this first argument, skepd only replaces one mount of a container. */
export const remountArgument = "remount-socket";
const timeoutMs = 60_000;
const statTimeoutMs = 10_000;
/** Each replacement is a child process. */
const concurrencyMax = 2;
/** After this time the API is served, and the remaining replacements go on beside it. */
const startWaitMs = 5_000;

/** Gives the running containers that mount one of these sockets its present file. Failures are logged. */
export async function renewMountedSockets(
  sockets: readonly string[],
  runtime: Pick<ContainerRuntime, "list" | "find" | "spec">,
  log: Logger,
): Promise<void> {
  // Other sources are not looked at, because that would hang on a file server that is down.
  const mayBeOwn = (path: string) =>
    path.endsWith(".sock") || sockets.some((socket) => basename(socket) === basename(path));
  const binds = runtime
    .list()
    .flatMap(({ id, pid }) =>
      (pid === 0 ? [] : runtime.spec(id).mounts)
        .filter(({ type, source }) => type === "bind" && mayBeOwn(source))
        .map(({ source, target, readOnly }) => ({ id, mount: { pid, source, target, readOnly } })),
    );
  if (binds.length === 0) return;
  const own = await Promise.all(sockets.map(identityOf));
  const program = resolve(must(process.argv[1], "the daemon's program"));
  await forEachLimited(binds, concurrencyMax, async ({ id, mount }) => {
    const identity = await identityOf(mount.source);
    if (identity === undefined || !own.includes(identity)) return;
    // It may have ended while it waited for its turn, and another process may have its pid.
    if (runtime.find(id)?.pid !== mount.pid) return;
    const args = [program, remountArgument, JSON.stringify(mount)];
    await runCommand(process.execPath, args, { timeoutMs }).catch((error: unknown) => {
      const fields = { containerId: id, target: mount.target, err: errorMessage(error) };
      log.error(fields, "a container has lost the API's socket: restart it");
    });
  });
}

/** Waits for `renewMountedSockets`, but only for a few seconds. */
export async function awaitRenewal(
  renewed: Promise<void>,
  clock: Clock,
  log: Logger,
): Promise<void> {
  await withDeadline(clock, startWaitMs, "renewing mounted sockets", renewed).catch(
    (error: unknown) =>
      log.warn(
        { err: errorMessage(error) },
        "serving the API before all containers have its socket",
      ),
  );
}

/** Carries out the command with `remountArgument`. */
export function remountSocket(): never {
  // Node would open the stream only at its first use, which is inside the container.
  const { stderr } = process;
  try {
    replaceMount(JSON.parse(process.argv[3] ?? "") as LiveMount);
  } catch (error) {
    stderr.write(`${errorMessage(error)}\n`);
    process.exit(1);
  }
  process.exit(0);
}

/** The same for all paths of one file, such as those below /run and /var/run. */
async function identityOf(path: string): Promise<string | undefined> {
  // Another process asks, because a socket of the user's may lie on a file server too.
  const asked = runCommand("stat", ["-L", "--format=%d:%i", "--", path], {
    timeoutMs: statTimeoutMs,
  });
  return (await asked.catch(() => undefined))?.stdout;
}
