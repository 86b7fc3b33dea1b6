import type { Contact } from "./announcement.ts";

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
 * Leaves out the instances of a manager that answer at the `outdated` addresses, if another instance of it answers too.
 * A node that has followed an outdated clone thus returns to the original.
 */
export function withoutOutdated(
  contacts: readonly Contact[],
  outdated: readonly string[],
): Contact[] {
  const instanceOf = ({ announcement, address }: Contact) => announcement?.instanceId ?? address;
  const instances = contacts.filter(({ address }) => outdated.includes(address)).map(instanceOf);
  const others = contacts.filter((contact) => !instances.includes(instanceOf(contact)));
  return contacts.filter(
    (contact) =>
      others.includes(contact) || !others.some(({ nodeId }) => nodeId === contact.nodeId),
  );
}

function isAtAdvertisedAddress({ nodeId, address, announcement }: Contact): boolean {
  const managers = announcement?.managers ?? [];
  return managers.some((manager) => manager.nodeId === nodeId && manager.address === address);
}
