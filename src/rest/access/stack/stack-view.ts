import { specName } from "../../../model/object-name.ts";
import type { RequiredRight } from "../refusal.ts";
import { type Annotated, type Deployer, stackOf } from "./deployer.ts";

/**
 * Which right shows a stack to a request. Only the replies of routes that read are redacted, so the other routes see
 * nothing of a stack that the user may only read.
 */
export type Access = "read" | "deploy";

/** The stacks that one request of a user may see. */
export class StackView {
  readonly deployer: Deployer;
  readonly access: Access;

  constructor(deployer: Deployer, access: Access) {
    this.deployer = deployer;
    this.access = access;
  }

  /** A name may end in *. */
  get stacks(): string[] {
    const { deploy, read } = this.deployer.stacks;
    return this.access === "read" ? [...deploy, ...read] : deploy;
  }

  includes(stack: string): boolean {
    return this.has([{ right: `deploy=${stack}`, action: "" }]);
  }

  shows(spec: Annotated): boolean {
    return this.includes(stackOf(spec));
  }

  /** Whether the user may see an object whose change has these needs. */
  has(needs: readonly RequiredRight[]): boolean {
    return this.deployer.has(this.#toSee(needs));
  }

  /** Throws a Refusal unless the user may see an object whose change has these needs. */
  require(needs: readonly RequiredRight[]): void {
    this.deployer.require(this.#toSee(needs));
  }

  requireStack(stack: string): void {
    this.require([{ right: `deploy=${stack}`, action: `access the stack ${stack}` }]);
  }

  /** `kind` is such as "service" or "metrics of the service". */
  requireShown(kind: string, spec: Annotated): void {
    if (this.shows(spec) || this.deployer.mayReadAll) return;
    const [stack, name] = [stackOf(spec), specName(spec)];
    this.require([
      {
        right: stack === "" ? "admin" : `deploy=${stack}`,
        action: `${this.access === "read" ? "access" : "work on"} the ${kind} ${name}`,
        instead: kind.endsWith("service") ? this.deployer.readingOf(spec) : undefined,
      },
    ]);
  }

  #toSee(needs: readonly RequiredRight[]): RequiredRight[] {
    if (this.access === "deploy") return [...needs];
    return needs.map((need) => ({ ...need, right: need.right.replace(/^(deploy|admin)/, "read") }));
  }
}
