import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { type LoginJson, sshAccount } from "../../api/wire/user.ts";
import { parseAddress } from "../../client/connection/endpoint.ts";
import { sshDestination } from "../../client/connection/ssh-transport.ts";

/** Tailscale's names, and its addresses in 100.64.0.0/10 and fd7a:115c:a1e0::/48. */
const tailnetHost = /\.ts\.net$|^100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7])\.|^fd7a:115c:a1e0:/;
const tailnetNote =
  "If Tailscale SSH answers at these addresses, it ignores the key: use another address or port of the hosts' OpenSSH.";

/** A manager's sshd, as others can reach it. */
export interface Door {
  readonly host: string;
  readonly port: number;
  readonly hostKeys: readonly string[];
}

/** Where a manager is reached. Its stored address may be an alias that only this user's ~/.ssh/config knows. */
export async function doorOf({ SSH, IP, Port, HostKeys: hostKeys }: LoginJson): Promise<Door> {
  const address = sshAddressOf(SSH);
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

/** Pure: the text to pass on to a user. Nothing in it is secret. */
export function invitation(user: string, doors: readonly Door[]): string {
  const urls = doors
    .map(
      ({ host, port }) =>
        `${host.includes(":") ? `[${host}]` : host}${port === 22 ? "" : `:${port}`}`,
    )
    .map((place) => `ssh://${sshAccount}@${place}`)
    .join(",");
  return [
    `\nBesides the private key, ${user} needs this variable:\n`,
    `SKEP_HOST=${urls}`,
    "\nand these lines in ~/.ssh/known_hosts:\n",
    ...doors.flatMap(({ host, port, hostKeys }) =>
      hostKeys.map((key) => `${port === 22 ? host : `[${host}]:${port}`} ${key}`),
    ),
    "\n`skep access whoami` then shows the rights.",
    ...(doors.some(({ host, port }) => port === 22 && tailnetHost.test(host)) ? [tailnetNote] : []),
  ].join("\n");
}

function sshAddressOf(text: string) {
  try {
    const address = parseAddress(text);
    return address.kind === "ssh" ? address : undefined;
  } catch {
    return undefined; // The label is missing, or was set by hand.
  }
}
