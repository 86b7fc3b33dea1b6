import { errorMessage } from "../../base/errors.ts";
import { formatHostPort } from "../../base/ip.ts";
import { throwIfProblem, throwProblems } from "./each-host.ts";
import { probeName } from "./host-info.ts";
import type { RemoteHost } from "./remote-host.ts";

/**
 * A manager's port. If nothing listens on it yet, "connection refused" counts as reachable, since no firewall dropped
 * the packets.
 */
export interface ManagerPort {
  readonly name: string;
  readonly ip: string;
  readonly port: number;
  readonly isListening: boolean;
}

const connectSeconds = 10;
/** A temporary listener exits after this time, in case this command is killed. */
const listenSeconds = 120;

/**
 * Runs a temporary listener on each future manager's port during `work`, because a rejecting firewall is
 * indistinguishable from a port without a listener. The Perl module ships with every Debian and Ubuntu; without it,
 * only dropped packets are detected.
 */
export async function whileListening(
  hosts: readonly (Omit<ManagerPort, "isListening"> & { readonly remote: RemoteHost })[],
  work: (ports: readonly ManagerPort[]) => Promise<void>,
): Promise<void> {
  const listeners = await Promise.all(
    hosts.map(async ({ name, ip, port, remote }) => {
      // Listens, forks and prints the child's PID. The child detaches from ssh, and accepts connections until its
      // alarm.
      const script = `perl -MIO::Socket::IP -e '
        $s = IO::Socket::IP->new(LocalHost => "${ip.includes(":") ? "::" : "0.0.0.0"}", LocalPort => ${port}, Listen => 128, ReuseAddr => 1) or exit;
        if ($pid = fork) { print "listener $pid"; exit }
        close STDOUT; close STDERR; $0 = "${probeName}"; alarm ${listenSeconds}; 1 while $s->accept'`;
      const pid = /listener (\d+)/.exec(await remote.run(script).catch(() => ""))?.[1];
      return { name, ip, port, remote, pid, isListening: pid !== undefined };
    }),
  );
  try {
    await work(listeners);
  } finally {
    await Promise.allSettled(
      listeners.map(
        ({ remote, pid }) =>
          pid && remote.try(`grep -q ${probeName} /proc/${pid}/comm && kill ${pid}`),
      ),
    );
  }
}

/** Runs `checkPorts` from several hosts, and throws one error that names those that failed. */
export async function checkPortsFrom(
  hosts: readonly RemoteHost[],
  managers: readonly ManagerPort[],
): Promise<void> {
  const results = hosts.map(
    async (host) =>
      [host.name, await checkPorts(host, managers).then(() => undefined, errorMessage)] as const,
  );
  throwProblems(await Promise.all(results));
}

/** Throws if the host cannot connect to one of the managers. */
export async function checkPorts(
  host: RemoteHost,
  managers: readonly ManagerPort[],
): Promise<void> {
  if (managers.length === 0) return;
  const attempts = managers.map(({ ip, port }, index) => {
    const connect = `timeout ${connectSeconds} bash -c ': </dev/tcp/${ip.replace(/[^\w.:-]/g, "")}/${port}'`;
    return `echo "port ${index} $(${connect} 2>&1 && echo open)" &`;
  });
  throwIfProblem(portProblem(managers, await host.run([...attempts, "wait"].join("\n"))));
}

/** Parses the output of the connection attempts, and describes the first unreachable port. */
export function portProblem(managers: readonly ManagerPort[], output: string): string | undefined {
  const closed = managers.find(({ isListening }, index) => {
    const successPattern = isListening ? "open" : "(open|.*Connection refused)";
    return !new RegExp(`^port ${index} ${successPattern}$`, "m").test(output);
  });
  if (closed === undefined) return undefined;
  const { name, ip, port } = closed;
  return `it cannot reach the manager ${name} at ${formatHostPort(ip, port)}.\nOpen ${port}/tcp in the firewall of ${name} and in that of its provider, as with "ufw allow ${port}/tcp". If the address is wrong, choose another with --advertise-addr.`;
}
