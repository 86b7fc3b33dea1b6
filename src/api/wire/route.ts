import type { ProxyRoutesState } from "../syntax/reasons/kinds.ts";
import type { CurrentTrafficJson } from "./metrics.ts";

/** A route in the response of `GET /routes`, which Docker's API does not have. */
export interface RouteJson {
  Host: string;
  /** "" for all paths. */
  Path: string;
  /** 0 for a redirect. */
  Port: number;
  /** Those in effect, such as "sticky". */
  Options: string[];
  /** Where the inherited options come from, such as "login from shop.example.com". */
  Inherited?: string;
  ServiceID: string;
  ServiceName: string;
  Stack: string;
  ServingTasks: number;
  /** Set if those tasks are on nodes that are down, but whose hosts answer. Nothing checks their health. */
  OnDownNodes?: true;
  /** Why the route is not in force; "" if it is. */
  Problem: string;
  Maintenance?: boolean;
  /** Only with `traffic=1`, and only after a request has been reported to the leader. */
  Traffic?: CurrentTrafficJson;
  /** Null until the leader has signed the first certificate. */
  Certificate: RouteCertificateJson | null;
}

/** The certificate of a route's host. */
export interface RouteCertificateJson {
  Issuer: "cluster" | "acme" | "secret";
  /** The host of the authority or the name of the secret; "" for the cluster's CA. */
  IssuerName: string;
  /** RFC 3339 */
  ExpiresAt: string;
  /** A progress or error message, or "". */
  Note: string;
  /** Whether an operator needs to act. */
  IsProblem: boolean;
}

/** A node that should run the proxy. */
export interface ProxyJson {
  NodeID: string;
  Hostname: string;
  /** Which of the ports 80 and 443 the proxy serves. */
  Ports: number[];
  Problems: string[];
}

/** A node whose proxy does not serve the current routes. */
export interface OutdatedProxyJson {
  Hostname: string;
  State: ProxyRoutesState;
  /** Why it has failed. */
  Problems: string[];
}

export interface RouteListJson {
  Routes: RouteJson[];
  Proxies: ProxyJson[];
  /** Omitted if there are none. */
  OutdatedProxies?: OutdatedProxyJson[];
  Warnings: string[];
}

/** The body of `POST /routes/maintenance?names=HOST,HOST`. */
export interface MaintenanceJson {
  /** HTML; "" for the default. */
  Page?: string;
  /** The addresses and subnets that still reach the site. */
  Allow?: string[];
}

export interface RequestCountsJson {
  Requests: number;
  /** The proxy has answered 429 because of the route's rate limit. */
  Limited: number;
  /** Requests that the proxy refused because of the client's address, a missing login or maintenance. */
  Refused: number;
  /** 4xx responses from tasks. */
  ClientErrors: number;
  /** 5xx responses, including those sent because no task was available. */
  Errors: number;
  /** Requests whose client disconnected before the response, or is still waiting. */
  Unanswered: number;
  /** The time to first byte; null if no request has reached a task. */
  MeanMs: number | null;
  MaxMs: number | null;
}

export interface RequestRowJson extends RequestCountsJson {
  /** A client's address, or a method and a path such as "GET /cart/*". */
  Name: string;
}

/** The response of `GET /routes/top?name=HOST[/PATH]|SERVICE`, which also takes `seconds` and `limit`. */
export interface RouteTopJson {
  /** The routes that match `name`, with their current traffic. */
  Routes: { Route: string; ServiceName: string; Traffic: CurrentTrafficJson | null }[];
  /** How long ago the range begins, and ends. The previous release ignores `until`, and lacks the latter. */
  Seconds: number;
  EndSeconds?: number;
  /** Whether some counts are estimates from a sample. */
  IsSampled: boolean;
  Total: RequestCountsJson;
  BusiestClients: RequestRowJson[];
  RefusedClients: RequestRowJson[];
  BusiestPaths: RequestRowJson[];
  SlowestPaths: RequestRowJson[];
  FailingPaths: RequestRowJson[];
  /** Each names a node whose requests are missing. */
  Warnings: string[];
}
