import type { Readable } from "node:stream";
import type { WhoAmIJson } from "../../api/wire/access.ts";
import type { Clock } from "../../base/clock.ts";
import type { Logger } from "../../base/log.ts";
import type { Random } from "../../base/random.ts";
import type { RequestEvent } from "../../platform/problems/model/entry.ts";
import type { DeployIntent } from "../backend/deploy-intent.ts";
import type { Backend } from "../backend.ts";
import type { DockerDeploys } from "../docker-deploys.ts";
import type { ExecRegistry } from "../exec-registry.ts";
import type { RunRegistry } from "../run-registry.ts";
import type { Reply } from "./reply.ts";

/** A request to a route. */
export interface RestRequest {
  readonly method: string;
  /** The path without the version prefix. It is still percent-encoded. */
  readonly path: string;
  /** Decoded values of the `{names}` in the route's pattern. */
  readonly params: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  /** Headers by lower-case name. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  /** Minor version of the API: 50 for 1.50. */
  readonly apiVersion: number;
  /** Whether the client chose `apiVersion`. Otherwise it is the newest version. */
  readonly hasVersionPrefix?: boolean;
  readonly body: Readable;
  /** Aborted when the client disconnects or the server stops. */
  readonly signal: AbortSignal;
  /** Gets the JSON body when the route has read it, for the audit log. */
  readonly onJson?: (body: unknown) => void;
  /** Adds a line to the audit log for something that the client starts on an upgraded connection. */
  readonly onAction?: (parameters: URLSearchParams) => void;
  /** Lets the route report what it changed, for the journal. */
  readonly onEffect?: (effect: Effect) => void;
}

/** Details of a change that only the route knows. If `changes` is an empty list, the journal records nothing. */
export type Effect = Partial<Pick<RequestEvent, "name" | "changes" | "replaces">>;

/** The dependencies of routes. */
export interface RestContext {
  readonly backend: Backend;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly execs: ExecRegistry;
  readonly runs: RunRegistry;
  readonly dockerDeploys: DockerDeploys;
  readonly identity?: WhoAmIJson;
  /** The caller is an administrator only because the swarm has no users yet. */
  readonly isImplicitAdmin?: boolean;
  /** Throws if the caller lacks rights for a planned deploy. Undefined for administrators. */
  readonly authorizeIntent?: (intent: DeployIntent) => Promise<void>;
  /** Throws if the backend would refuse to start this command in a task. Undefined for administrators. */
  readonly authorizeExec?: (taskId: string, options: { privileged: boolean }) => Promise<void>;
  /** Filters actions, as in GET /access/actions, by the caller's rights. Undefined for administrators. */
  readonly allowedActions?: (requested: readonly string[]) => Promise<string[]>;
}

export type Handler = (request: RestRequest, context: RestContext) => Promise<Reply>;

/** A route: an HTTP method and a path pattern with its handler. */
export interface Route {
  readonly method: string;
  /** A pattern such as "/services/{id}/update". `{name*}` matches several segments, for image names. */
  readonly pattern: string;
  readonly handler: Handler;
  /** Set for routes that work only on managers. Other nodes answer 503, and error messages have gRPC's prefix. */
  readonly cluster?: boolean;
}

/** The decoded value of `{name}` in the route's pattern. */
export function param(request: RestRequest, name: string): string {
  return request.params[name] ?? "";
}
