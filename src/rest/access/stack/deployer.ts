import { stackLabel } from "../../../api/syntax/stack-label.ts";
import { covers } from "../../../api/syntax/users/rights.ts";
import type { AnnotationsInput } from "../../../gen/skep/Annotations.ts";
import { specName } from "../../../model/object-name.ts";
import {
  missingRightsError,
  type RequiredRight,
  type RightSource,
  requiresAdmin,
} from "../refusal.ts";
import { deployableStacks, type Rights, readOnlyStacks } from "../rights.ts";

/** The spec of a service, network, secret or config. */
export type Annotated = { readonly annotations?: AnnotationsInput | null } | null | undefined;

/** A non-admin user with rights for some stacks: `deploy=STACK` to change their objects, or `read=STACK` to see them. */
export class Deployer {
  readonly user: string;
  /** The stacks that any user's rights name explicitly, without a wildcard. */
  readonly listedStacks: readonly string[];
  readonly #rights: Rights;
  readonly #source: RightSource;
  /** When set, `require` records missing rights here instead of throwing. See `collectMissingRights`. */
  #missing: RequiredRight[] | undefined;

  constructor(
    user: string,
    rights: Rights,
    listedStacks: readonly string[],
    source: RightSource = "file",
  ) {
    this.user = user;
    this.#rights = rights;
    this.listedStacks = listedStacks.filter((stack) => !stack.includes("*"));
    this.#source = source;
  }

  get mayReadAll(): boolean {
    return this.#rights.has("read");
  }

  /** The stacks that the user may deploy, and those that the user may only read. A name may end in *. */
  get stacks(): { readonly deploy: string[]; readonly read: string[] } {
    return { deploy: deployableStacks(this.#rights), read: readOnlyStacks(this.#rights) };
  }

  mayDeploy(stack: string): boolean {
    return covers(this.#rights, `deploy=${stack}`);
  }

  /** The prefixes of wildcard rights: "shop-pr-" for "deploy=shop-pr-*". */
  get stackPrefixes(): string[] {
    return deployableStacks(this.#rights).flatMap((stack) =>
      stack.endsWith("*") ? stack.slice(0, -1) : [],
    );
  }

  /** Whether a `route=` right covers the host, by name or by wildcard. */
  mayRoute(host: string): boolean {
    return covers(this.#rights, `route=${host}`);
  }

  owns(spec: Annotated): boolean {
    return this.mayDeploy(stackOf(spec));
  }

  has(needs: readonly RequiredRight[]): boolean {
    return needs.every(({ right }) => covers(this.#rights, right));
  }

  /** Throws a Refusal that names the rights which the user lacks. */
  require(needs: Iterable<RequiredRight>): void {
    const missing = [...needs].filter((need) => !this.has([need]));
    if (this.#missing !== undefined) this.#missing = this.#missing.concat(missing);
    else if (missing.length > 0) throw missingRightsError(this.user, this.#source, missing);
  }

  /**
   * Returns the rights that `authorize` would still find missing if the user could deploy `stack`. `authorize` gets a
   * deployer that records missing rights instead of throwing, so it must have no side effects.
   */
  async collectMissingRights(
    stack: string,
    authorize: (deployer: Deployer) => Promise<void>,
  ): Promise<RequiredRight[]> {
    const rights = new Set([...this.#rights, `deploy=${stack}`]);
    const recorder = new Deployer(this.user, rights, [...this.listedStacks, stack]);
    recorder.#missing = [];
    try {
      await authorize(recorder);
    } catch (error) {
      // A spec that would have been refused may refer to objects that do not exist. Report the missing rights instead.
      if (recorder.#missing.length === 0) throw error;
    }
    return recorder.#missing;
  }

  /** What the user can do with a service instead of changing or entering it, if anything. */
  readingOf(service: Annotated): string | undefined {
    if (!covers(this.#rights, `read=${stackOf(service)}`)) return undefined;
    return `read its output with "skep service logs ${specName(service)}"`;
  }

  /** Throws a Refusal unless the stack is one of the user's. */
  requireStack(stack: string): void {
    this.require([{ right: `deploy=${stack}`, action: `access the stack ${stack}` }]);
  }

  /** Throws a Refusal unless the user may read the variables of the stack. */
  requireVariables(stack: string): void {
    if (this.mayDeploy(stack)) return;
    this.require([{ right: `env=${stack}`, action: `read the variables of the stack ${stack}` }]);
  }

  /** Throws a Refusal unless the object is in one of the user's stacks. `verb` is such as "remove the service". */
  requireOwn(verb: string, spec: Annotated): void {
    const [stack, action] = [stackOf(spec), `${verb} ${specName(spec)}`];
    this.require([
      stack === ""
        ? requiresAdmin(`${action} without the label ${stackLabel}`)
        : { right: `deploy=${stack}`, action },
    ]);
  }
}

/** The stack in an object's label, or "". */
export function stackOf(spec: Annotated): string {
  return spec?.annotations?.labels?.[stackLabel] ?? "";
}
