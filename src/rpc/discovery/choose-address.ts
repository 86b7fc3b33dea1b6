import type { Contact, EpochEnd, ManagerAddress } from "./announcement.ts";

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
 * The contacts that may be outdated copies of a cluster's only manager, such as snapshots of its virtual machine.
 * `managers` have the addresses in use, and `seen` is the newest Raft entry whose result this node has got. The real
 * manager commits alone, so it has that entry. The index alone proves nothing, because a copy writes entries of its own.
 */
export function possibleCopies(
  managers: readonly ManagerAddress[],
  seen: EpochEnd,
  contacts: readonly Contact[],
): Contact[] {
  const [only] = managers;
  if (only === undefined || managers.some(({ nodeId }) => nodeId !== only.nodeId)) return [];
  const own = contacts.filter(({ nodeId }) => nodeId === only.nodeId);
  // While the manager answers at its address, `chooseAddress` ignores other instances.
  if (own.some(({ address }) => address === only.address)) return [];
  const hasEntry = ({ id, lastIndex }: EpochEnd) => id === seen.id && lastIndex >= seen.lastIndex;
  return own.filter(({ announcement }) => !announcement?.epochs.some(hasEntry));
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
