import { addressOf } from "../base/ip.ts";
import { containerIdOf } from "../model/task-name.ts";
import { MultiMap } from "./multi-map.ts";

/** The properties of a network that matter for DNS. */
export interface NamedNetwork {
  readonly id: string;
  readonly name: string;
  readonly internal: boolean;
  /** Reverse lookups in this subnet and in those of `ipam` are not forwarded. */
  readonly subnet: string;
  readonly ipam?: { readonly configs: readonly { readonly subnet: string }[] } | null;
  /**
   * Whether this is the ingress network (routing mesh), on which no names resolve because containers do not use it to
   * talk to each other.
   */
  readonly ingress?: boolean;
}

/** The address of a task or container on one network. */
export interface NamedEndpoint {
  readonly networkId: string;
  /** "" for a node's address, which has no name. */
  readonly taskId: string;
  /** "" for a standalone container. */
  readonly taskName: string;
  readonly serviceId: string;
  readonly address: string;
  readonly address6?: string;
  readonly aliases: readonly string[];
  /** The hostname that a service gives its task, if any. */
  readonly hostname?: string;
  /** Whether the task accepts new connections. */
  readonly serving: boolean;
}

export interface NamedService {
  readonly id: string;
  readonly name: string;
  /** The name of its stack, if any. */
  readonly stack?: string;
  readonly mode: "VIP" | "DNSRR";
  readonly virtualIps: readonly { readonly networkId: string; readonly address: string }[];
  readonly aliases: readonly { readonly networkId: string; readonly names: readonly string[] }[];
}

/** Networks, endpoints and services by id. An object that is identical in two updates counts as unchanged. */
export interface NameSources {
  readonly network: ReadonlyMap<string, NamedNetwork>;
  readonly endpoint: ReadonlyMap<string, NamedEndpoint>;
  readonly service: ReadonlyMap<string, NamedService>;
}

/** The result of looking up a name. */
export interface ZoneName {
  readonly addresses: readonly string[];
}

/** What a name of a service resolves to on one network. */
export interface ServiceAnswer extends ZoneName {
  readonly service: NamedService;
  /** How many of its tasks are serving on that network. */
  readonly servingCount: number;
  /** Whether the name is only an alias of the service. */
  readonly isAlias: boolean;
}

/** The addresses of the tasks and containers that answer to a name on one network. */
export interface EndpointAnswer {
  /** Matches by task name, container name or short id. */
  readonly byName: readonly string[];
  /** Matching standalone containers, including by alias or hostname. */
  readonly ofContainers: readonly string[];
  /** All matches. Tasks that are not serving are only included if nothing else matches. */
  readonly all: readonly string[];
}

const shortIdLength = 12;
const shortId = /^[0-9a-f]{12}$/;
const tasksPrefix = "tasks.";

/**
 * The names on a node's networks, shared by the zones of all its containers. An update processes only what has changed.
 * Names are in lower case and without a final dot.
 */
export class NameIndex {
  #sources: NameSources = { network: new Map(), endpoint: new Map(), service: new Map() };
  /** Services by their name, and by network and alias. */
  readonly #services = new MultiMap<string, NamedService>();
  readonly #tasksByService = new MultiMap<string, NamedEndpoint>();
  readonly #endpointsByName = new MultiMap<string, NamedEndpoint>();
  readonly #endpointsByAddress = new MultiMap<string, NamedEndpoint>();
  readonly #servicesByVirtualIp = new MultiMap<string, NamedService>();

  get networks(): ReadonlyMap<string, NamedNetwork> {
    return this.#sources.network;
  }

  /** Applies the differences from the previous sources. */
  update(sources: NameSources): void {
    const before = this.#sources;
    if (sources === before) return;
    this.#sources = sources;
    forEachChange(before.endpoint, sources.endpoint, (endpoint, change) => {
      if (endpoint.taskId !== "") this.#changeEndpoint(endpoint, change);
    });
    forEachChange(before.service, sources.service, (service, change) => {
      this.#changeService(service, change);
    });
  }

  /**
   * Resolves a service's name or alias on this network to its virtual IP, or in DNSRR mode to its serving tasks. With
   * the prefix "tasks." the result is always the serving tasks. There is one answer for each service of that name.
   */
  serviceAnswers(networkId: string, name: string): readonly ServiceAnswer[] {
    const answers = (serviceName: string, wantsTasks: boolean) =>
      this.#servicesNamed(networkId, serviceName).map((service) => ({
        ...this.#answerOf(networkId, service, wantsTasks),
        isAlias: service.name.toLowerCase() !== serviceName,
      }));
    const named = answers(name, false);
    if (!name.startsWith(tasksPrefix)) return named;
    const taskAnswers = answers(name.slice(tasksPrefix.length), true);
    // If a service is really called "tasks.x", a mere alias "x" must not add its tasks to that name.
    return named.length === 0
      ? taskAnswers
      : [...named, ...taskAnswers.filter(({ isAlias }) => !isAlias)];
  }

  /**
   * Looks up a name, alias or hostname. Falls back to tasks that are not serving yet, so that database replicas can
   * discover each other.
   */
  endpointAnswer(networkId: string, name: string): EndpointAnswer {
    const endpoints = [...(this.#endpointsByName.get(keyOf(networkId, name)) ?? [])];
    const ready = endpoints.filter(({ serving, serviceId }) => serving || serviceId === "");
    return {
      byName: endpoints.filter((endpoint) => isOwnName(endpoint, name)).flatMap(plainAddresses),
      ofContainers: endpoints.filter(({ serviceId }) => serviceId === "").flatMap(plainAddresses),
      all: (ready.length > 0 ? ready : endpoints).flatMap(plainAddresses),
    };
  }

  /** Whether exactly this name is an alias, a hostname or a standalone container's name on the network. */
  isChosenName(networkId: string, name: string): boolean {
    const key = keyOf(networkId, name);
    const endpoints = [...(this.#endpointsByName.get(key) ?? [])];
    return (
      this.#services.get(key) !== undefined ||
      endpoints.some((endpoint) => endpoint.serviceId === "" || !isOwnName(endpoint, name))
    );
  }

  /** Reverse lookup on the network: the name of a task or container, or of the service with this virtual IP. */
  nameOf(networkId: string, address: string): string | undefined {
    const key = keyOf(networkId, address);
    const [endpoint] = this.#endpointsByAddress.get(key) ?? [];
    const [service] = this.#servicesByVirtualIp.get(key) ?? [];
    return (endpoint?.taskName || service?.name)?.toLowerCase();
  }

  /** The services with this name or alias that are attached to the network. */
  #servicesNamed(networkId: string, name: string): readonly NamedService[] {
    const byName = this.#services.get(name) ?? [];
    const byAlias = this.#services.get(keyOf(networkId, name)) ?? [];
    return [...new Set([...byName, ...byAlias])].filter(
      ({ id, virtualIps, aliases }) =>
        aliases.some((alias) => alias.networkId === networkId) ||
        virtualIps.some((ip) => ip.networkId === networkId) ||
        this.#tasksByService.get(keyOf(networkId, id)) !== undefined,
    );
  }

  #answerOf(
    networkId: string,
    service: NamedService,
    wantsTasks: boolean,
  ): Omit<ServiceAnswer, "isAlias"> {
    const tasks = [...(this.#tasksByService.get(keyOf(networkId, service.id)) ?? [])];
    const serving = tasks.filter((task) => task.serving);
    const virtualIps = service.virtualIps.filter(
      (ip) => ip.networkId === networkId && ip.address !== "",
    );
    const usesTasks = wantsTasks || service.mode !== "VIP" || virtualIps.length === 0;
    const addresses = (usesTasks ? serving : virtualIps).flatMap(plainAddresses);
    return { addresses, service, servingCount: serving.length };
  }

  #changeEndpoint(endpoint: NamedEndpoint, change: "add" | "delete"): void {
    const { networkId, serviceId } = endpoint;
    for (const name of new Set(namesOf(endpoint).map((spelling) => spelling.toLowerCase()))) {
      if (name !== "") this.#endpointsByName[change](keyOf(networkId, name), endpoint);
    }
    if (serviceId !== "") this.#tasksByService[change](keyOf(networkId, serviceId), endpoint);
    for (const address of plainAddresses(endpoint)) {
      this.#endpointsByAddress[change](keyOf(networkId, address), endpoint);
    }
  }

  #changeService(service: NamedService, change: "add" | "delete"): void {
    this.#services[change](service.name.toLowerCase(), service);
    for (const { networkId, names } of service.aliases) {
      for (const name of names) {
        this.#services[change](keyOf(networkId, name.toLowerCase()), service);
      }
    }
    for (const { networkId, address } of service.virtualIps) {
      if (address !== "")
        this.#servicesByVirtualIp[change](keyOf(networkId, addressOf(address)), service);
    }
  }
}

/** Merges several results; each address appears once. */
export function mergeAnswers(answers: readonly ZoneName[]): ZoneName {
  const addresses = new Set(answers.flatMap((answer) => answer.addresses));
  return { addresses: [...addresses] };
}

function plainAddresses({
  address,
  address6,
}: Pick<NamedEndpoint, "address" | "address6">): string[] {
  return (address6 ? [address, address6] : [address]).map(addressOf);
}

function namesOf({
  taskId,
  taskName,
  serviceId,
  aliases,
  hostname = "",
  serving,
}: NamedEndpoint): readonly string[] {
  if (serviceId === "") return [taskName, ...aliases];
  // A task's aliases normally resolve through its service. These entries only matter during an update that removes an
  // alias from the service.
  return [
    taskName,
    hostname,
    containerIdOf(taskId).slice(0, shortIdLength),
    ...(serving ? aliases : []),
  ];
}

function isOwnName({ taskId, taskName, serviceId }: NamedEndpoint, name: string): boolean {
  if (name === taskName.toLowerCase()) return true;
  // The short id of a standalone container is among its aliases.
  return shortId.test(name) && (serviceId === "" || containerIdOf(taskId).startsWith(name));
}

// The separator is unambiguous, because names contain no spaces.
function keyOf(networkId: string, name: string): string {
  return `${networkId} ${name}`;
}

function forEachChange<V>(
  before: ReadonlyMap<string, V>,
  after: ReadonlyMap<string, V>,
  visit: (value: V, change: "add" | "delete") => void,
): void {
  if (before === after) return;
  for (const [id, value] of before) if (after.get(id) !== value) visit(value, "delete");
  for (const [id, value] of after) if (before.get(id) !== value) visit(value, "add");
}
