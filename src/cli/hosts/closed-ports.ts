import { formatHostPort } from "../../base/ip.ts";
import type { RemoteHost } from "./remote-host.ts";

/** The port of a manager. Before it listens, a refused connection shows that no firewall drops the packets. */
export interface ManagerPort {
  readonly name: string;
  readonly ip: string;
  readonly port: number;
  readonly isListening: boolean;
}

const connectSeconds = 10;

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
  const problem = portProblem(managers, await host.run([...attempts, "wait"].join("\n")));
  if (problem !== undefined) throw new Error(problem);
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
