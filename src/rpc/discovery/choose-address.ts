import type { Contact, ManagerAddress } from "./announcement.ts";

/**
 * The address at which to reach a manager from now on, given the nodes that answered in a round of discovery. While the
 * manager answers at `current`, only another address of the same instance can replace that one, since a second instance
 * is a clone. The advertised address is preferred, because any other may belong to a NAT or a second interface.
 */
export function chooseAddress(
  nodeId: string,
  current: string,
  contacts: readonly Contact[],
): string {
  const own = contacts.filter((contact) => contact.nodeId === nodeId && contact.role === "manager");
  const atCurrent = own.find(({ address }) => address === current);
  const isSameInstance = ({ announcement }: Contact) =>
    announcement?.instanceId === atCurrent?.announcement?.instanceId;
  const candidates = atCurrent === undefined ? own : own.filter(isSameInstance);
  const advertised = candidates.find(isAtAdvertisedAddress);
  return (advertised ?? atCurrent ?? candidates[0])?.address ?? current;
}

/**
 * Whether a contact is an outdated copy of a cluster's only manager, such as a snapshot of its virtual machine. That
 * manager commits entries alone, so its log must contain `seenIndex`, the newest entry whose result this node has.
 */
export function isOutdatedCopy(
  { role, announcement }: Contact,
  records: readonly ManagerAddress[],
  seenIndex: number,
): boolean {
  const hasOneManager = new Set(records.map(({ nodeId }) => nodeId)).size === 1;
  return hasOneManager && role === "manager" && (announcement?.logIndex ?? seenIndex) < seenIndex;
}

/**
 * The address of another machine that has this node's certificate, and at which some node expects this one. Undefined if
 * there is none.
 */
export function findOriginal(
  self: { readonly nodeId: string; readonly instanceId: string },
  contacts: readonly Contact[],
): string | undefined {
  const expectedAt = contacts
    .filter(({ nodeId }) => nodeId !== self.nodeId)
    .flatMap(({ announcement }) => announcement?.managers ?? [])
    .flatMap(({ nodeId, address }) => (nodeId === self.nodeId ? address : []));
  return contacts.find(
    ({ nodeId, address, announcement }) =>
      nodeId === self.nodeId &&
      announcement !== undefined &&
      announcement.instanceId !== self.instanceId &&
      expectedAt.includes(address),
  )?.address;
}

function isAtAdvertisedAddress({ nodeId, address, announcement }: Contact): boolean {
  const managers = announcement?.managers ?? [];
  return managers.some((manager) => manager.nodeId === nodeId && manager.address === address);
}
