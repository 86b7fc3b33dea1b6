import { runCommand } from "../../../src/base/command.ts";

// The mounts are private. With its own nsswitch.conf, glibc cannot pass a name to this machine's resolver.
const script = `
mount -t tmpfs tmpfs /tmp
printf %s "$0" >/tmp/resolv.conf
echo 'hosts: dns' >/tmp/nsswitch.conf
for file in resolv.conf nsswitch.conf; do mount --bind /tmp/$file /etc/$file; done
exec /usr/bin/python3 -c "$1"`;

const program = `
import json, socket, sys, threading
from concurrent.futures import ThreadPoolExecutor
names = json.load(sys.stdin)
start = threading.Barrier(len(names))
def look_up(name):
    start.wait()
    try:
        return " ".join(sorted({found[4][0] for found in socket.getaddrinfo(name.encode() + b".", None)}))
    except socket.gaierror as error:
        return error.strerror
print(json.dumps(list(ThreadPoolExecutor(len(names)).map(look_up, names))))`;

/**
 * Looks up all names at once with glibc's getaddrinfo, in a network namespace and with this resolv.conf. Each result is
 * the sorted addresses, or the error's text.
 */
export async function glibcLookups(
  namespacePath: string,
  resolvConf: string,
  names: readonly string[],
): Promise<string[]> {
  const { stdout } = await runCommand(
    "nsenter",
    [`--net=${namespacePath}`, "unshare", "-m", "sh", "-ec", script, resolvConf, program],
    { input: JSON.stringify(names), timeoutMs: 120_000 },
  );
  return JSON.parse(stdout);
}
