import type { AnnotationsInput } from "../../../gen/skep/Annotations.ts";
import { stackLabel } from "../../../model/validate/annotations.ts";
import { lacks, type Need } from "../refusal.ts";
import type { Rights } from "../rights.ts";

/** The spec of a service, network, secret or config. */
export type Annotated = { readonly annotations?: AnnotationsInput | null } | null | undefined;

/** A user who may change the objects of some stacks. */
export class Deployer {
  readonly user: string;
  /** The stacks of all users in the access file. */
  readonly listedStacks: readonly string[];
  readonly #rights: Rights;

  constructor(user: string, rights: Rights, listedStacks: readonly string[]) {
    this.user = user;
    this.#rights = rights;
    this.listedStacks = listedStacks;
  }

  get readsAll(): boolean {
    return this.#rights.has("read");
  }

  deploys(stack: string): boolean {
    return this.#rights.has(`deploy=${stack}`);
  }

  /** Whether a right names the host, or a wildcard above it. */
  mayRoute(host: string): boolean {
    const labels = host.split(".");
    const wildcards = labels.map((_, index) => ["*", ...labels.slice(index + 1)].join("."));
    return [host, ...wildcards].some((name) => this.#rights.has(`route=${name}`));
  }

  owns(spec: Annotated): boolean {
    return this.deploys(stackOf(spec));
  }

  has(needs: readonly Need[]): boolean {
    return needs.every(({ right }) => this.#rights.has(right));
  }

  /** Throws a Refusal for the first right that the user lacks. */
  require(needs: Iterable<Need>): void {
    for (const need of needs) if (!this.#rights.has(need.right)) throw lacks(this.user, need);
  }

  /** Throws a Refusal unless the stack is one of the user's. */
  requireStack(stack: string): void {
    this.require([{ right: `deploy=${stack}`, action: `access the stack ${stack}` }]);
  }

  /** Throws a Refusal unless the object is in one of the user's stacks. `verb` is such as "remove the service". */
  requireOwn(verb: string, spec: Annotated): void {
    const [stack, action] = [stackOf(spec), `${verb} ${nameOf(spec)}`];
    this.require([
      stack === ""
        ? { right: "admin", action: `${action} without the label ${stackLabel}=STACK` }
        : { right: `deploy=${stack}`, action },
    ]);
  }
}

/** The stack in an object's label, or "". */
export function stackOf(spec: Annotated): string {
  return spec?.annotations?.labels?.[stackLabel] ?? "";
}

export function nameOf(spec: Annotated): string {
  return spec?.annotations?.name ?? "";
}
