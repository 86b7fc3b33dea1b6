import { Readable } from "node:stream";
import { withComposeKeys } from "../api/specs/compose-key.ts";
import { reasonHeader } from "../api/syntax/reasons/kinds.ts";
import type { LinkStatusJson } from "../api/wire/link.ts";
import { versionHeader } from "../api/wire/versions.ts";
import { must } from "../base/assert.ts";
import type { Clock } from "../base/clock.ts";
import type { Logger } from "../base/log.ts";
import type { Random } from "../base/random.ts";
import { dockerVersion, skepVersion } from "../base/version.ts";
import { type Audit, serveWithAudit } from "./access/audit.ts";
import type { Caller } from "./access/caller.ts";
import { Gate, type RightSources } from "./access/gate.ts";
import { RouteRefusal } from "./access/route-refusal.ts";
import { redactReply } from "./access/values/redact-reply.ts";
import type { Backend } from "./backend.ts";
import { DockerDeploys } from "./docker-deploys.ts";
import { ExecRegistry } from "./exec-registry.ts";
import { serveWithJournal } from "./history/journal/record-request.ts";
import { apiVersionMax, apiVersionText, splitVersion } from "./http/api-version.ts";
import {
  clusterCall,
  FindingsError,
  HttpError,
  localErrorToHttp,
  notManagerError,
} from "./http/http-error.ts";
import { type Reply, withWarnings } from "./http/reply.ts";
import type { RestContext, RestRequest, Route } from "./http/request.ts";
import { Router } from "./http/router.ts";
import { hasIds, nameIds } from "./name-ids.ts";
import { checkClientVersion, isSkepClient } from "./outdated-clients.ts";
import { allRoutes } from "./routes/all-routes.ts";
import { RunRegistry } from "./run-registry.ts";
import { routeLabelWarnings } from "./translate/fields/admit-labels.ts";
import { admitQuery } from "./translate/fields/admit-query.ts";

/** An HTTP request, independent of the connection that it came from. */
export interface AppRequest extends Pick<RestRequest, "method" | "headers" | "body" | "signal"> {
  /** Path and query of the request line. */
  readonly url: string;
  readonly caller: Caller;
}

export interface AppDeps extends RightSources {
  readonly backend: Backend;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
  readonly audit?: Audit | undefined;
  /** While this returns false, requests skip the work of preparing audit entries. */
  readonly isAudited?: () => boolean;
  /** Returns the text for an error that is this node's fault, such as a full disk, and undefined for others. */
  readonly explainFault?: ((error: unknown) => Promise<string | undefined>) | undefined;
}

/** Headers of every response. */
export const commonHeaders: Readonly<Record<string, string>> = {
  "Api-Version": apiVersionText(apiVersionMax),
  "Docker-Experimental": "false",
  Ostype: "linux",
  Server: `Docker/${dockerVersion} (linux)`,
  [versionHeader]: skepVersion,
};

/** A synthetic `GET /nodes`. Only callers who may make this request are sent the list of managers. */
const listNodesRequest: RestRequest = {
  method: "GET",
  path: "/nodes",
  params: {},
  query: new URLSearchParams(),
  headers: {},
  apiVersion: apiVersionMax,
  body: Readable.from([]),
  signal: AbortSignal.abort(),
};

/** The Docker Engine API as a function from requests to replies. It does not depend on sockets. */
export class RestApp {
  readonly #context: RestContext;
  readonly #router = new Router(allRoutes);
  readonly #gate: Gate;
  readonly #audit: () => Audit | undefined;
  readonly #explainFault: AppDeps["explainFault"];

  constructor({ readPolicy, readUsers, audit, isAudited, explainFault, ...deps }: AppDeps) {
    this.#explainFault = explainFault;
    this.#gate = new Gate({ readPolicy, readUsers }, deps.clock);
    this.#audit = () => (isAudited?.() === false ? undefined : audit);
    this.#context = {
      ...deps,
      execs: new ExecRegistry(),
      runs: new RunRegistry(),
      dockerDeploys: new DockerDeploys(),
    };
  }

  /** Never rejects. Errors become replies with Docker's JSON body. */
  async handle(request: AppRequest): Promise<Reply> {
    try {
      return await this.#dispatch({ ...request, caller: this.#gate.resolveUser(request.caller) });
    } catch (error) {
      const httpError = localErrorToHttp(error);
      // An error that was thrown as an HttpError is deliberate, and keeps its message.
      const isUnexpected = httpError.status === 500 && httpError !== error;
      const fault = isUnexpected ? await this.#explainFault?.(error) : undefined;
      return this.#errorReply(request, fault ? new HttpError(500, fault) : httpError, error);
    }
  }

  /** The link status message that tells a remote client this node's role and the current managers. */
  linkStatus(caller: Caller): LinkStatusJson {
    const status = this.#context.backend.node.linkStatus();
    return this.#readingContext(caller) ? status : { ...status, Managers: [] };
  }

  /** The context in which the caller lists objects. Undefined for a caller who may not. */
  #readingContext(caller: Caller): RestContext | undefined {
    const { route } = must(
      this.#router.find("GET", listNodesRequest.path),
      "the route of the nodes",
    );
    try {
      return this.#gate.authorize(
        this.#gate.resolveUser(caller),
        route,
        listNodesRequest,
        this.#context,
      );
    } catch {
      return undefined;
    }
  }

  // Only Skep's clients get names in a refusal, because Docker's clients expect Docker's texts.
  async #messageFor(
    { headers, caller }: AppRequest,
    { status, message }: HttpError,
  ): Promise<string> {
    const isRefusal = [400, 403, 409].includes(status);
    if (!isRefusal || !isSkepClient(headers)) return message;
    const text = withComposeKeys(message);
    if (!hasIds(text)) return text;
    const backend = this.#readingContext(caller)?.backend;
    return backend?.node.swarmState().manager ? await nameIds(text, backend.cluster) : text;
  }

  async #dispatch(request: AppRequest): Promise<Reply> {
    checkClientVersion(request.headers);
    const queryStart = request.url.indexOf("?");
    const fullPath = queryStart < 0 ? request.url : request.url.slice(0, queryStart);
    const { path, minor } = splitVersion(fullPath);
    const found =
      this.#router.find(request.method, path) ??
      (request.method === "HEAD" ? this.#router.find("GET", path) : undefined);
    if (found === undefined) throw new HttpError(404, "page not found", "unknown-route");
    const restRequest: RestRequest = {
      method: request.method,
      path,
      params: found.params,
      query: new URLSearchParams(queryStart < 0 ? "" : request.url.slice(queryStart + 1)),
      headers: request.headers,
      apiVersion: minor,
      hasVersionPrefix: path !== fullPath,
      body: request.body,
      signal: request.signal,
    };
    const { route } = found;
    const { caller } = request;
    const audit = this.#audit();
    const call = { caller, route, context: this.#context };
    const serve = (auditedRequest: RestRequest) =>
      serveWithJournal({ ...call, request: auditedRequest }, (journaledRequest) =>
        this.#serve(caller, route, journaledRequest),
      );
    if (audit === undefined) return serve(restRequest);
    return serveWithAudit({ ...call, audit, request: restRequest }, serve);
  }

  async #serve(caller: Caller, route: Route, request: RestRequest): Promise<Reply> {
    let context: RestContext;
    try {
      context = this.#gate.authorize(caller, route, request, this.#context);
    } catch (error) {
      if (!(error instanceof RouteRefusal)) throw error;
      throw await error.withStack(request, this.#readingContext(caller));
    }
    const warnings = admitQuery(`${route.method} ${route.pattern}`, request.query);
    const onJson = (body: unknown): void => {
      request.onJson?.(body);
      warnings.push(...routeLabelWarnings(route.pattern, body));
    };
    const handle = async () => {
      const reply = withWarnings(await route.handler({ ...request, onJson }, context), warnings);
      return await redactReply(
        reply,
        { route, request, identity: context.identity },
        this.#context,
      );
    };
    if (route.cluster !== true) return handle();
    const refusal = notManagerError(this.#context.backend.node.swarmState());
    if (refusal !== undefined) throw refusal;
    return await clusterCall(handle());
  }

  async #errorReply(request: AppRequest, httpError: HttpError, error: unknown): Promise<Reply> {
    // Errors of these routes may quote the value of a stack variable that is about to be stored, so they are not
    // logged.
    const mayQuoteSecret =
      error instanceof HttpError &&
      /^(\/v[\d.]+)?\/(stacks|distribution|build)\b/.test(request.url);
    const fields = {
      method: request.method,
      status: httpError.status,
      ...(!mayQuoteSecret && { err: error }),
    };
    // An update of an outdated version is an error of the client, although Docker's status for it is 500.
    const isServerError = httpError.status === 500 && httpError.reason !== "out-of-date";
    if (isServerError) this.#context.log.warn(fields, "request failed");
    else this.#context.log.debug(fields, "request refused");
    const headers = httpError.reason === undefined ? {} : { [reasonHeader]: httpError.reason };
    const body = {
      message: await this.#messageFor(request, httpError),
      ...(httpError instanceof FindingsError && { Findings: httpError.findings }),
    };
    return { kind: "json", status: httpError.status, body, headers };
  }
}
