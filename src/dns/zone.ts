import { addressOf } from "../base/ip.ts";
import {
  type EndpointAnswer,
  mergeAnswers,
  type NamedNetwork,
  type NamedService,
  type NameIndex,
  type ServiceAnswer,
  type ZoneName,
} from "./name-index.ts";

/** The names that a container can resolve without an outside server. */
export interface Zone {
  /** The container's networks. */
  readonly networks: readonly NamedNetwork[];
  /** Whether the container tries its search domains before a name without a dot: its `ndots` is above 0. */
  readonly searchesFirst: boolean;
  /**
   * Looks up a name in lower case and without a final dot. The result is undefined for an unknown name. A known name
   * may have no addresses; then the answer is empty, and the query is not forwarded.
   */
  lookup(name: string): ZoneName | undefined;
  /**
   * Whether a user has chosen exactly this name as an alias, a hostname or a container's name. That is not so for the
   * names that Skep derives, such as `tasks.NAME`, `NAME.NETWORK` and the names of tasks.
   */
  isChosenName(name: string): boolean;
  /** Reverse lookup: the name of an address. */
  nameOf(address: string): string | undefined;
}

/** The container for which a zone is made. */
export interface ZoneOwner {
  /** Its addresses on networks, with its aliases there. An address is "" if the managers did not assign it. */
  readonly attachments: readonly {
    readonly networkId: string;
    readonly address: string;
    readonly aliases?: readonly string[];
  }[];
  /** Names by which the container can resolve itself on each of its networks. */
  readonly ownNames: readonly string[];
  /** The name of its stack, if any. */
  readonly stack?: string;
  /**
   * The container's own service, if that name should resolve to task addresses instead of the virtual IP, as in
   * Compose.
   */
  readonly directServiceId?: string;
  /** The options in its resolv.conf. */
  readonly dnsOptions?: readonly string[];
}

/**
 * Creates the zone of names visible on the container's networks. Each name also resolves with the network name as a
 * suffix. `chooseAnswer` resolves name conflicts.
 */
export function makeZone(owner: ZoneOwner, ...indexes: readonly NameIndex[]): Zone {
  const attached = new Set(owner.attachments.map(({ networkId }) => networkId));
  const connected = indexes.flatMap((index) =>
    [...index.networks.values()]
      .filter(({ id }) => attached.has(id))
      .map((network) => ({ network, index, suffix: `.${network.name.toLowerCase()}` })),
  );
  const named = connected
    .filter(({ network }) => network.ingress !== true)
    .sort((a, b) => (a.suffix < b.suffix ? -1 : 1));
  const ndots = owner.dnsOptions?.findLast((option) => option.startsWith("ndots:"));
  return {
    networks: connected.map(({ network }) => network),
    searchesFirst: Number(ndots?.split(":")[1]) > 0,
    lookup(name) {
      const services: ServiceAnswer[] = [];
      const endpoints: EndpointAnswer[] = [];
      for (const { network, index, suffix } of named) {
        const candidates = name.endsWith(suffix) ? [name.slice(0, -suffix.length), name] : [name];
        for (const candidate of candidates) {
          services.push(...serviceAnswers(owner, index, network.id, candidate));
          const found = index.endpointAnswer(network.id, candidate);
          endpoints.push({
            ...found,
            all: [...found.all, ...ownAddresses(owner, network.id, candidate)],
          });
        }
      }
      return chooseAnswer(services, endpoints, owner.stack ?? "");
    },
    isChosenName: (name) =>
      named.some(
        ({ network: { id }, index }) =>
          index.isChosenName(id, name) || ownAddresses(owner, id, name).length > 0,
      ),
    nameOf(address) {
      for (const { network, index, suffix } of named) {
        const name = index.nameOf(network.id, address);
        if (name !== undefined) return `${name}${suffix}`;
      }
      return undefined;
    },
  };
}

// With `directServiceId`, a task that is not serving yet resolves its service's name to itself. The program may bind to
// that name, and its health check may connect to it.
function serviceAnswers(
  owner: ZoneOwner,
  index: NameIndex,
  networkId: string,
  name: string,
): readonly ServiceAnswer[] {
  const answers = index.serviceAnswers(networkId, name);
  const { directServiceId, attachments, stack = "" } = owner;
  if (directServiceId === undefined || name.startsWith("tasks.")) return answers;
  // Compose calls the first container of a service PROJECT-SERVICE-1.
  if (answers.length === 0 && name.startsWith(`${stack}-`) && name.endsWith("-1")) {
    const composeService = name.slice(`${stack}-`.length, -"-1".length);
    return serviceAnswers(owner, index, networkId, `${stack}_${composeService}`);
  }
  const isOwnService = ({ service }: ServiceAnswer) => service.id === directServiceId;
  const ownAddress = attachments.find((attachment) => attachment.networkId === networkId)?.address;
  return answers.map((answer) => {
    if (!isOwnService(answer) || !ownAddress) return answer;
    const serving =
      index.serviceAnswers(networkId, `tasks.${name}`).find(isOwnService)?.addresses ?? [];
    const addresses = serving.includes(addressOf(ownAddress)) ? serving : [addressOf(ownAddress)];
    return { ...answer, addresses };
  });
}

// Precedence: services of the caller's stack, then real names, then aliases and hostnames. Any deployer can choose
// aliases, so they must not shadow real names outside their stack.
function chooseAnswer(
  services: readonly ServiceAnswer[],
  endpoints: readonly EndpointAnswer[],
  stack: string,
): ZoneName | undefined {
  const sameStack = services.filter(({ service }) => stack !== "" && service.stack === stack);
  if (sameStack.length > 0) return mergeServiceAnswers(sameStack);
  const byName = services.filter(({ isAlias }) => !isAlias);
  if (byName.length > 0) return mergeServiceAnswers(byName);
  const isRealName = endpoints.some((found) => found.byName.length > 0);
  if (!isRealName && services.length > 0) return mergeServiceAnswers(services);
  const addresses = endpoints.flatMap((found) =>
    isRealName ? [...found.ofContainers, ...found.byName] : found.all,
  );
  return addresses.length === 0 ? undefined : mergeAnswers([{ addresses }]);
}

// Uses one network per service, so that no task is listed twice. Picks the network with the most serving tasks, because
// an update adds a network task by task.
function mergeServiceAnswers(answers: readonly ServiceAnswer[]): ZoneName {
  const chosen = new Map<NamedService, ServiceAnswer>();
  for (const answer of answers) {
    const best = chosen.get(answer.service)?.servingCount ?? -1;
    if (answer.servingCount > best) chosen.set(answer.service, answer);
  }
  // Prefer serving services. A renamed service may have its old name as an alias, while the old, stopped service exists
  // until the deploy succeeds.
  const serving = [...chosen.values()].filter(({ servingCount }) => servingCount > 0);
  return mergeAnswers(serving.length > 0 ? serving : [...chosen.values()]);
}

function ownAddresses({ attachments, ownNames }: ZoneOwner, networkId: string, name: string) {
  return attachments
    .filter((attachment) => attachment.networkId === networkId && attachment.address !== "")
    .filter(({ aliases = [] }) =>
      [...ownNames, ...aliases].some((ownName) => ownName.toLowerCase() === name),
    )
    .map(({ address }) => addressOf(address));
}
