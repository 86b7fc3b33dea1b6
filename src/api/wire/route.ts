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
