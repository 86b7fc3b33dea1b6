import { stackLabel } from "../../../api/syntax/stack-label.ts";
import type { Mount } from "../../../gen/skep/Mount.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { VolumeInfo } from "../../../gen/skep/VolumeInfo.ts";
import { allowsMetadata } from "../../../model/networks/cloud-metadata.ts";
import { specName } from "../../../model/object-name.ts";
import { declaredOwnerOf } from "../../../model/volumes/owner.ts";
import { type RequiredRight, requiresAdmin } from "../refusal.ts";
import { type Annotated, type Deployer, stackOf } from "./deployer.ts";

/**
 * Decides which object names belong to a deployer's stacks. Prefixes can be ambiguous: "shop_eu_db" starts with both
 * "shop" and "shop_eu".
 */
export class StackNames {
  readonly volumes: readonly VolumeInfo[];
  readonly #deployer: Deployer;
  readonly #foreignServices: readonly ServiceSpec[];
  readonly #ownServices: readonly ServiceSpec[];
  readonly #stacks: readonly string[];

  /** `services` and `volumes` must cover the whole cluster. */
  constructor(
    deployer: Deployer,
    services: readonly ServiceSpec[],
    volumes: readonly VolumeInfo[] = [],
  ) {
    this.volumes = volumes;
    this.#deployer = deployer;
    this.#foreignServices = services.filter((spec) => !deployer.owns(spec));
    this.#ownServices = services.filter((spec) => deployer.owns(spec));
    this.#stacks = [...new Set([...deployer.listedStacks, ...services.map(stackOf)])];
  }

  /** The rights required to give a new object this name. */
  *rightsForNewName(kind: string, spec: Annotated): Iterable<RequiredRight> {
    const [name, stack] = [specName(spec), stackOf(spec)];
    const action = `name a ${kind} ${name}`;
    if (!name.startsWith(`${stack}_`)) {
      yield requiresAdmin(`${action}; begin the name with ${stack}_`);
    }
    for (const owner of this.owners(name)) yield { right: `deploy=${owner}`, action };
  }

  /** Whether a network alias would shadow the DNS name of another user's service. */
  isForeignService(alias: string): boolean {
    // A service also resolves as "tasks.SERVICE" and "SERVICE.NETWORK".
    const name = alias
      .toLowerCase()
      .replace(/^tasks\./, "")
      .split(".")[0];
    return this.#foreignServices.some((spec) => specName(spec).toLowerCase() === name);
  }

  /** Whether one of the deployer's services has exactly this image. */
  runsImage(image: string): boolean {
    return this.#ownServices.some(({ task }) => task?.container?.image === image);
  }

  /** Whether the deployer's service of this name has been allowed to reach the cloud's metadata service. */
  hasMetadataAccess(name: string): boolean {
    return this.#ownServices.some((spec) => specName(spec) === name && allowsMetadata(spec));
  }

  /** Whether a service is in a stack of somebody else. */
  isOfOtherStack(service: string): boolean {
    return this.#foreignServices.some((spec) => specName(spec) === service && stackOf(spec) !== "");
  }

  /**
   * Ownership follows the volume's stack label or, without a label, its name. No other stack may declare the volume, or
   * be recorded as its owner.
   */
  ownsVolume(mount: Mount, service: ServiceSpec): boolean {
    const pattern = volumeNamePattern(mount, service);
    const existing = this.volumes.filter(({ name }) =>
      overlap(pattern, { start: name, isPrefix: false }),
    );
    const declaredOwners = existing.flatMap((volume) => declaredOwnerOf(volume) || []);
    const owners = [...declaredOwners, ...existing.flatMap(({ ownerStack }) => ownerStack ?? [])];
    if (!owners.every((stack) => this.#deployer.mayDeploy(stack))) return false;
    // The label of an external volume is not enough, because its device may be any host directory.
    const isLabelled =
      !pattern.isPrefix &&
      declaredOwners.length > 0 &&
      declaredOwners.length === existing.length &&
      existing.every(({ policy }) => policy !== "external");
    return (isLabelled || this.#hasOwnName(pattern)) && !this.#isDeclaredByOthers(pattern);
  }

  #hasOwnName(pattern: VolumeNamePattern): boolean {
    const owners = this.owners(pattern.start);
    // The cluster ignores the case of names, but the nodes' volumes do not.
    if (!owners.some((stack) => pattern.start.startsWith(`${stack}_`))) return false;
    // A template such as "shop_{{…}}" could also expand to the volume names of a stack "shop_eu".
    const stacksMatchingPrefix = this.#stacks.filter(
      (stack) => pattern.isPrefix && `${stack}_`.startsWith(pattern.start),
    );
    return [...owners, ...stacksMatchingPrefix].every((stack) => this.#deployer.mayDeploy(stack));
  }

  #isDeclaredByOthers(pattern: VolumeNamePattern): boolean {
    return this.#foreignServices.some((spec) =>
      spec.task?.container?.mounts.some(
        (other) =>
          other.volume?.labels[stackLabel] === stackOf(spec) &&
          other.source !== "" &&
          overlap(pattern, volumeNamePattern(other, spec)),
      ),
    );
  }

  /** The stacks that own an image name: "shop-web" and "shop_web" both belong to "shop". */
  imageOwners(repository: string): string[] {
    return repository.includes("/") ? [] : this.#longestPrefixStacks(repository, ["_", "-"]);
  }

  /** The stack whose name is the longest prefix of `name`. There are several if they differ only in case. */
  owners(name: string): string[] {
    return this.#longestPrefixStacks(name, ["_"]);
  }

  #longestPrefixStacks(name: string, separators: readonly string[]): string[] {
    // A wildcard right also covers stacks that have no services. Infer such a stack from the name: with the right
    // "deploy=pr-*", the name "pr-12_db" implies the stack "pr-12".
    const impliedStacks = this.#deployer.stackPrefixes.flatMap((prefix) => {
      const ends = separators
        .map((separator) => name.indexOf(separator, prefix.length))
        .filter((at) => at > 0);
      return name.startsWith(prefix) && ends.length > 0 ? name.slice(0, Math.min(...ends)) : [];
    });
    const matching = [...new Set([...this.#stacks, ...impliedStacks])].filter((stack) =>
      separators.some((separator) =>
        name.toLowerCase().startsWith(stack.toLowerCase() + separator),
      ),
    );
    const longest = matching.reduce((max, { length }) => Math.max(max, length), 0);
    return matching.filter(({ length }) => length === longest);
  }
}

/**
 * An exact volume name or, with `isPrefix`, all names that begin with `start`, because a template placeholder follows.
 */
interface VolumeNamePattern {
  readonly start: string;
  readonly isPrefix: boolean;
}

function volumeNamePattern({ source }: Mount, service: ServiceSpec): VolumeNamePattern {
  const filled = source.replace(/^\{\{ ?\.Service\.Name ?\}\}/, () => specName(service));
  const [start = "", ...rest] = filled.split("{{");
  return { start, isPrefix: rest.length > 0 };
}

function overlap(a: VolumeNamePattern, b: VolumeNamePattern): boolean {
  const covers = (x: VolumeNamePattern, y: VolumeNamePattern) =>
    x.isPrefix && x.start !== "" && y.start.startsWith(x.start);
  return a.start === b.start || covers(a, b) || covers(b, a);
}
