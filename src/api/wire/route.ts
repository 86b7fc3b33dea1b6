import type { CurrentTrafficJson } from "./metrics.ts";

/** A route in the answer of `GET /routes`, which Docker's API does not have. */
export interface RouteJson {
  Host: string;
  /** "" for all paths. */
  Path: string;
  /** 0 for a redirect. */
  Port: number;
  /** As they are written, such as "sticky". */
  Options: string[];
  ServiceID: string;
  ServiceName: string;
  Stack: string;
  ServingTasks: number;
  /** Why the route is not in force; "" if it is. */
  Problem: string;
  Maintenance?: boolean;
  /** Only with `traffic=1`, and once the leader has heard of a request. */
  Traffic?: CurrentTrafficJson;
  /** Null in the moment before the leader has signed the first one. */
  Certificate: RouteCertificateJson | null;
}

/** The certificate of a route's host. */
export interface RouteCertificateJson {
  Issuer: "cluster" | "acme" | "secret";
  /** The host of the authority or the name of the secret; "" for the cluster's CA. */
  IssuerName: string;
  /** RFC 3339 */
  ExpiresAt: string;
  /** What is going on or going wrong; "" if nothing. */
  Note: string;
  /** Somebody should act. */
  IsProblem: boolean;
}

/** A node that should run the proxy. */
export interface ProxyJson {
  NodeID: string;
  Hostname: string;
  /** Those of 80 and 443 that it serves. */
  Ports: number[];
  Problems: string[];
}

export interface RouteListJson {
  Routes: RouteJson[];
  Proxies: ProxyJson[];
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
  /** The proxy has refused them for the client's address, a missing login or maintenance. */
  Refused: number;
  /** The tasks' answers of 4xx. */
  ClientErrors: number;
  /** Answers of 5xx, also for want of a task. */
  Errors: number;
  /** The client has left before an answer, or still waits. */
  Unanswered: number;
  /** Of the time until an answer begins; null if no request has reached a task. */
  MeanMs: number | null;
  MaxMs: number | null;
}

export interface RequestRowJson extends RequestCountsJson {
  /** A client's address, or a method and a path such as "GET /cart/*". */
  Name: string;
}

/** The answer to `GET /routes/top?name=HOST[/PATH]|SERVICE`, which also takes `seconds` and `limit`. */
export interface RouteTopJson {
  /** The routes that the name stands for, with their present traffic. */
  Routes: { Route: string; ServiceName: string; Traffic: CurrentTrafficJson | null }[];
  Seconds: number;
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
