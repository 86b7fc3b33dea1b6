import { errorMessage } from "../../base/errors.ts";
import { formatHostPort } from "../../base/ip.ts";
import { throwIf, throwProblems } from "./each-host.ts";
import { probeName } from "./host-facts.ts";
import type { RemoteHost } from "./remote-host.ts";

/** The port of a manager. While nothing listens, a refused connection shows that no firewall drops the packets. */
export interface ManagerPort {
  readonly name: string;
  readonly ip: string;
  readonly port: number;
  readonly isListening: boolean;
}

const connectSeconds = 10;
/** A listener ends by itself after this time, if the command was killed. */
const listenSeconds = 120;

/**
 * Lets a stand-in listen on the port of each future manager during `work`, because a firewall that rejects looks like a
 * port without a listener. Every Debian and Ubuntu has this part of Perl; elsewhere only dropped packets may be found.
 */
export async function whileListening(
  hosts: readonly (Omit<ManagerPort, "isListening"> & { readonly remote: RemoteHost })[],
  work: (ports: readonly ManagerPort[]) => Promise<void>,
): Promise<void> {
  const listeners = await Promise.all(
    hosts.map(async ({ name, ip, port, remote }) => {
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

/** Like `checkPorts` for several hosts, whose names the error has. */
export async function checkPortsFrom(
  hosts: readonly RemoteHost[],
  managers: readonly ManagerPort[],
): Promise<void> {
  const tried = hosts.map(
    async (host) =>
      [host.name, await checkPorts(host, managers).then(() => undefined, errorMessage)] as const,
  );
  throwProblems(await Promise.all(tried));
}

/** Throws if the host cannot connect to one of the managers. */
export async function checkPorts(
  host: RemoteHost,
  managers: readonly ManagerPort[],
): Promise<void> {
  if (managers.length === 0) return;
  const attempts = managers.map(({ ip, port }, at) => {
    const connect = `timeout ${connectSeconds} bash -c ': </dev/tcp/${ip.replace(/[^\w.:-]/g, "")}/${port}'`;
    return `echo "port ${at} $(${connect} 2>&1 && echo open)" &`;
  });
  throwIf(portProblem(managers, await host.run([...attempts, "wait"].join("\n"))));
}

/** Pure: reads the results of the attempts. */
export function portProblem(managers: readonly ManagerPort[], output: string): string | undefined {
  const closed = managers.find(({ isListening }, at) => {
    const passed = isListening ? "open" : "(open|.*Connection refused)";
    return !new RegExp(`^port ${at} ${passed}$`, "m").test(output);
  });
  if (closed === undefined) return undefined;
  const { name, ip, port } = closed;
  return `it cannot reach the manager ${name} at ${formatHostPort(ip, port)}.\nOpen ${port}/tcp in the firewall of ${name} and in that of its provider, as with "ufw allow ${port}/tcp". If the address is wrong, choose another with --advertise-addr.`;
}
