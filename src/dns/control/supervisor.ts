import { spawn } from "../../base/spawn.ts";
import { heartbeatMs, resolverFiles } from "./protocol.ts";

/** Bash discards a line that arrives just as `read` times out, so a timeout of one period could lose every heartbeat. */
const timeoutSeconds = (2 * heartbeatMs) / 1_000;

// The script reads heartbeat lines from the resolver's stdout; `read` exits with more than 128 on a timeout. `left` is
// the number of timeouts until the resolver is killed: those of 60 s at startup, and of 8 s after each heartbeat.
// Counting timeouts instead of measuring time keeps a suspended machine from looking like a hang. A run of up to 2 s is a
// failed start. The script gives up after 30 of those in a row, for example after the package was removed.
const script = `
exec 2>${resolverFiles.stderr}
for ((failures = 0; failures < 30; failures++)); do
  SECONDS=0
  exec 3< <(exec "$@" 3<&-)
  pid=$!
  for ((left = ${60 / timeoutSeconds}; left > 0; left--)); do
    if read -rt ${timeoutSeconds} -u 3; then left=${8 / timeoutSeconds + 1}; elif (($? <= 128)); then break; fi
  done
  ((left > 0)) || kill -KILL $pid
  wait $pid && exit
  echo "the resolver has exited with status $?" >&2
  if ((SECONDS > 2)); then failures=0; elif ((failures > 1)); then sleep 1; fi
done`;

/**
 * Runs the resolver's command under a shell that outlives the daemon. The shell starts it again if it fails, or prints
 * no heartbeat line for 8 s. Both inherit the daemon's protection from the OOM killer. Resolves when the shell has ended.
 */
export function supervise(command: readonly string[], folder: string): Promise<void> {
  const args = ["--norc", "-p", "-c", script, "skep-dns-supervisor", ...command];
  return new Promise((resolve, reject) => {
    const env = { PATH: "/usr/sbin:/usr/bin:/sbin:/bin", MALLOC_ARENA_MAX: "1" };
    spawn("bash", args, { cwd: folder, detached: true, stdio: "ignore", env })
      .on("error", reject)
      .on("exit", () => resolve())
      .unref();
  });
}
