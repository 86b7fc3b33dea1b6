import { familyOf } from "../../../../base/cidr.ts";
import { ipBatch, listJson } from "../../../../network/kernel/commands.ts";

/** A floating address that is assigned to a link of this host. */
export interface AssignedAddress {
  readonly ip: string;
  readonly link: string;
  readonly hasHook: boolean;
}

interface LinkJson {
  readonly ifname: string;
  readonly addr_info?: readonly { readonly local: string; readonly metric?: number }[];
}

/**
 * The metric of an address without a route is unused, so these values tag Skep's addresses. The next daemon run and
 * packaging/debian/postrm recognize them by it.
 */
const marks = { plain: 753_700, withHook: 753_701 };

export async function listAssignedAddresses(): Promise<AssignedAddress[]> {
  const links = await listJson<LinkJson>(undefined, "ip", ["address", "show"]);
  return links.flatMap(({ ifname, addr_info = [] }) =>
    addr_info
      .filter(({ metric }) => metric === marks.plain || metric === marks.withHook)
      .map(({ local, metric }) => ({
        ip: local,
        link: ifname,
        hasHook: metric === marks.withHook,
      })),
  );
}

/**
 * Assigns the address permanently, so that it survives the daemon. To keep the host from using it as a source address,
 * it gets no subnet, and for IPv6 is marked deprecated.
 */
export async function assignAddress({ ip, link, hasHook }: AssignedAddress): Promise<void> {
  const mark = `metric ${hasHook ? marks.withHook : marks.plain}`;
  const flags = familyOf(ip) === 6 ? "noprefixroute nodad preferred_lft 0" : "noprefixroute";
  await ipBatch(undefined, [`address replace ${hostCidr(ip)} dev ${link} ${mark} ${flags}`]);
}

/** Does nothing if the address is gone, or is not Skep's. */
export async function unassignAddress(ip: string): Promise<void> {
  const assigned = (await listAssignedAddresses()).filter((address) => address.ip === ip);
  await ipBatch(
    undefined,
    assigned.map(({ link }) => `address delete ${hostCidr(ip)} dev ${link}`),
  );
}

function hostCidr(ip: string): string {
  return `${ip}/${familyOf(ip) === 4 ? 32 : 128}`;
}
