import type { Clock } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import type { Caller } from "./caller.ts";
import { lacks, Refusal } from "./refusal.ts";
import { deployedStacks, type Policy, type Rights } from "./rights.ts";
import { levelOf } from "./route-levels.ts";
import { Deployer } from "./stack/deployer.ts";
import { stackBackend } from "./stack/stack-backend.ts";

/** Returns the current content of the access file. Throws when it cannot be read. */
export type ReadPolicy = () => Policy;

const allRights: Rights = new Set(["admin"]);
const recheckMs = 1000;

/** Decides which requests a caller may make. */
export class Gate {
  readonly #readPolicy: ReadPolicy | undefined;
  readonly #clock: Clock;

  /** Without `readPolicy`, roles are off. */
  constructor(readPolicy: ReadPolicy | undefined, clock: Clock) {
    this.#readPolicy = readPolicy;
    this.#clock = clock;
  }

  /** Returns the context in which the route runs for this caller, or throws a Refusal. */
  admit(caller: Caller, route: Route, request: RestRequest, whole: RestContext): RestContext {
    const { user, via } = caller;
    const contextWith = (rights: Rights): RestContext => ({
      ...whole,
      identity: { User: user, Via: via, Rights: [...rights] },
    });
    if (via === "socket" || (via === "tls" && !this.#readPolicy)) return contextWith(allRights);
    const level = levelOf(route);
    if (level === "open") return whole;
    const policy = this.#policy();
    const rights = this.#rightsOf(caller, policy);
    const context = contextWith(rights);
    this.#watch(caller, rights, request.signal);
    const isReading = level === "view" || level === "read";
    if (rights.has("admin") || (isReading && rights.has("read"))) return context;
    if ((level === "view" || level === "deploy") && deployedStacks(rights).length > 0) {
      const deployer = new Deployer(user, rights, [...policy.values()].flatMap(deployedStacks));
      return { ...context, backend: stackBackend(whole.backend, deployer) };
    }
    const hint = policy.has(user) ? "" : "; the daemon's access file does not list this name";
    throw lacks(user, {
      right: isReading ? "read" : level === "deploy" ? "deploy=STACK" : "admin",
      action: `call ${request.method} ${request.path}${hint}`,
    });
  }

  #policy(): Policy {
    if (this.#readPolicy === undefined) {
      throw new Refusal(
        "this ssh key has a role, but roles are off; start skepd with --access-file",
      );
    }
    try {
      return this.#readPolicy();
    } catch (error) {
      throw new Refusal(
        `nobody has rights until the access file is corrected: ${errorMessage(error)}`,
      );
    }
  }

  #rightsOf({ user, untilMs = Infinity }: Caller, policy: Policy): Rights {
    if (this.#clock.now() <= untilMs) return policy.get(user.normalize()) ?? new Set();
    throw new Refusal(`the certificate of ${user} has expired; ask for a new one`);
  }

  // Ends logs, terminals and other long requests when their user loses a right. That must be seen twice in a row,
  // because the file may be empty for a moment while an editor saves it.
  #watch(caller: Caller, rights: Rights, ended: AbortSignal): void {
    if (ended.aborted) return;
    let failures = 0;
    const check = (): void => {
      failures = this.#stillHas(caller, rights) ? 0 : failures + 1;
      if (failures === 2) caller.disconnect();
      else timer = this.#clock.setTimer(recheckMs, check);
    };
    let timer = this.#clock.setTimer(recheckMs, check);
    ended.addEventListener("abort", () => timer.cancel(), { once: true });
  }

  #stillHas(caller: Caller, before: Rights): boolean {
    try {
      const now = this.#rightsOf(caller, this.#policy());
      return now.has("admin") || [...before].every((right) => now.has(right));
    } catch {
      return false;
    }
  }
}
