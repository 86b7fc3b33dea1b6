import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { type LoginJson, sshAccount } from "../../api/wire/user.ts";
import { tryParseSsh } from "../../client/connection/endpoint.ts";
import { sshDestination } from "../../client/connection/ssh-transport.ts";

/** Tailscale's names, and its addresses in 100.64.0.0/10 and fd7a:115c:a1e0::/48. */
const tailnetHost = /\.ts\.net$|^100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7])\.|^fd7a:115c:a1e0:/;
const tailnetNote =
  "If Tailscale SSH answers at these addresses, it ignores the key: use another address or port of the hosts' OpenSSH.";

/** The address and host keys of a manager's sshd. */
export interface SshEndpoint {
  readonly host: string;
  readonly port: number;
  readonly hostKeys: readonly string[];
}

/** Resolves a manager's stored ssh address with `ssh -G`, since it may be an alias from this user's ~/.ssh/config. */
export async function resolveSshEndpoint({
  SSH,
  IP,
  Port,
  HostKeys: hostKeys,
}: LoginJson): Promise<SshEndpoint> {
  const address = tryParseSsh(SSH);
  if (address === undefined) return { host: IP, port: Port || 22, hostKeys };
  const settings = await promisify(execFile)("ssh", ["-G", ...sshDestination(address)], {
    timeout: 10_000,
  }).then(
    ({ stdout }) => stdout,
    () => "",
  );
  const host = /^hostname (\S+)/m.exec(settings)?.[1] ?? address.host;
  return { host, port: Number(/^port (\d+)/m.exec(settings)?.[1] ?? address.port ?? 22), hostKeys };
}

/** The login instructions to send to a new user. They contain no secrets. */
export function invitation(user: string, endpoints: readonly SshEndpoint[]): string {
  const urls = endpoints.map(sshUrlOf).join(",");
  return [
    `\nBesides the private key, ${user} needs this variable:\n`,
    `SKEP_HOST=${urls}`,
    "\nand these lines in ~/.ssh/known_hosts:\n",
    ...endpoints.flatMap(({ host, port, hostKeys }) =>
      hostKeys.map((key) => `${port === 22 ? host : `[${host}]:${port}`} ${key}`),
    ),
    "\n`skep access whoami` then shows the rights.",
    ...(endpoints.some(({ host, port }) => port === 22 && tailnetHost.test(host))
      ? [tailnetNote]
      : []),
  ].join("\n");
}

function sshUrlOf({ host, port }: SshEndpoint): string {
  const hostPart = host.includes(":") ? `[${host}]` : host;
  const portSuffix = port === 22 ? "" : `:${port}`;
  return `ssh://${sshAccount}@${hostPart}${portSuffix}`;
}
