import { covers } from "../../api/syntax/users/rights.ts";
import type { Clock } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import { notManagerError } from "../http/http-error.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import { allowedActions } from "./actions.ts";
import type { Caller } from "./caller.ts";
import { type KnownUsers, ownerOfKey, resolvePermissions } from "./permissions.ts";
import { Refusal } from "./refusal.ts";
import { deployableStacks, type Policy, type Rights } from "./rights.ts";
import { levelOf, scopeAt } from "./route-levels.ts";
import { RouteRefusal } from "./route-refusal.ts";
import { authorizeIntent } from "./stack/authorize-intent.ts";
import { authorizeExec } from "./stack/authorize-operation.ts";
import { Deployer } from "./stack/deployer.ts";
import { stackBackend } from "./stack/stack-backend.ts";

/** Returns the current content of the access file. Throws when it cannot be read. */
export type ReadPolicy = () => Policy;

/** Where rights come from. Both are read for each request. */
export interface RightSources {
  readonly readPolicy?: ReadPolicy | undefined;
  readonly readUsers?: (() => KnownUsers) | undefined;
}

const recheckMs = 1000;
const noUsers: KnownUsers = { users: [], names: new Set(), isCutOff: false };
/** These routes stay available on a manager that has long been without a leader, so that users can diagnose it. */
const diagnosticRoutes = ["/info", "/version", "/access/whoami", "/swarm/problems"];

/** Decides which requests a caller may make. */
export class Gate {
  readonly #readPolicy: ReadPolicy | undefined;
  readonly #readUsers: () => KnownUsers;
  readonly #clock: Clock;

  constructor({ readPolicy, readUsers = () => noUsers }: RightSources, clock: Clock) {
    this.#readPolicy = readPolicy;
    this.#readUsers = readUsers;
    this.#clock = clock;
  }

  /** Resolves the caller's ssh key to its current owner. The ssh login may predate that user. */
  resolveUser(caller: Caller): Caller {
    const owner = caller.key && ownerOfKey(this.#readUsers().users, caller.key);
    return owner ? { ...caller, user: owner.name } : caller;
  }

  /** Returns the context in which the route runs for this caller, or throws a Refusal. */
  authorize(
    caller: Caller,
    route: Route,
    request: RestRequest,
    fullContext: RestContext,
  ): RestContext {
    const { user, via } = caller;
    const contextWith = (rights: Iterable<string>): RestContext => ({
      ...fullContext,
      identity: { User: user, Via: via, Rights: [...rights] },
    });
    if (via === "socket") return contextWith(["admin"]);
    const level = levelOf(route);
    if (level === "open") return fullContext;
    const readPermissions = () => this.#readPermissions(caller, route, fullContext);
    const { rights, source, isImplicit = false, rightsOfAllUsers } = readPermissions();
    this.#watchForRevocation(caller, () => stillHasRights(readPermissions, rights), request.signal);
    if (rights.has("admin")) return { ...contextWith(rights), isImplicitAdmin: isImplicit };
    // The known stack names decide which stack owns an object name. They come from all users' rights, plus the stack
    // that a build names in its query, which may so far be covered only by a wildcard right.
    const requestedStacks = request.query
      .getAll("stack")
      .filter((stack) => covers(rights, `deploy=${stack}`));
    const knownStacks = [
      ...rightsOfAllUsers.flatMap(deployableStacks),
      ...requestedStacks.slice(0, 1),
    ];
    const deployer = new Deployer(user, rights, knownStacks, source);
    const context: RestContext = {
      ...contextWith(rights),
      authorizeIntent: (intent) => authorizeIntent(fullContext.backend.cluster, deployer, intent),
      async authorizeExec(taskId, options) {
        const refusal = notManagerError(fullContext.backend.node.swarmState());
        if (refusal) throw refusal;
        await authorizeExec(fullContext.backend.cluster, deployer, taskId, options);
      },
      allowedActions: (requested) =>
        allowedActions(fullContext.backend, rights, deployer, requested),
    };
    const scope = scopeAt(level, rights);
    if (scope === "all") return context;
    if (scope === "none") throw new RouteRefusal(user, { rights, source }, route);
    const access = level === "view" ? "read" : "deploy";
    return { ...context, backend: stackBackend(fullContext.backend, deployer, access) };
  }

  #readPermissions(caller: Caller, { pattern }: Route, { backend }: RestContext) {
    const [known, policy] = [this.#readUsers(), this.#policyFor(caller)];
    if (this.#clock.now() > (caller.untilMs ?? Infinity))
      throw new Refusal(`the certificate of ${caller.user} has expired; ask for a new one`);
    const isCutOff = known.isCutOff && !diagnosticRoutes.includes(pattern);
    const swarm = backend.node.swarmState();
    const [notManager, isInSwarm] = [notManagerError(swarm), swarm.state !== "inactive"];
    return {
      ...resolvePermissions(caller, { ...known, isCutOff, policy, notManager, isInSwarm }),
      rightsOfAllUsers: [...(policy?.values() ?? []), ...known.users.map(({ rights }) => rights)],
    };
  }

  #policyFor({ key }: Caller): Policy | undefined {
    try {
      return this.#readPolicy?.();
    } catch (error) {
      if (key !== undefined) return undefined; // The keys of the swarm's users get no rights from the file.
      throw new Refusal(
        `nobody has rights until the access file is corrected: ${errorMessage(error)}`,
      );
    }
  }

  // Disconnects logs, terminals and other long requests when their user loses a right. The check must fail twice in a
  // row, because the access file may be empty for a moment while an editor saves it.
  #watchForRevocation(caller: Caller, isAllowed: () => boolean, ended: AbortSignal): void {
    if (ended.aborted) return;
    let failures = 0;
    const check = (): void => {
      failures = isAllowed() ? 0 : failures + 1;
      if (failures === 2) caller.disconnect();
      else timer = this.#clock.setTimer(recheckMs, check);
    };
    let timer = this.#clock.setTimer(recheckMs, check);
    ended.addEventListener("abort", () => timer.cancel(), { once: true });
  }
}

function stillHasRights(readPermissions: () => { rights: Rights }, before: Rights): boolean {
  try {
    const now = readPermissions().rights;
    return now.has("admin") || [...before].every((right) => covers(now, right));
  } catch {
    return false;
  }
}
