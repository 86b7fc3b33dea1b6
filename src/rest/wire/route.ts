/** A route in the answer of `GET /routes`, which Docker's API does not have. */
export interface RouteJson {
  Host: string;
  /** "" for all paths. */
  Path: string;
  Port: number;
  /** As they are written, such as "sticky". */
  Options: string[];
  ServiceID: string;
  ServiceName: string;
  Stack: string;
  ServingTasks: number;
  /** Why the route is not in force; "" if it is. */
  Problem: string;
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
