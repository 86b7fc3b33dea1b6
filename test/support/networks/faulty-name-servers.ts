import type { TestHost } from "../cluster/test-hosts.ts";
import { HostProgram } from "./host-program.ts";

/**
 * What a server does with one name. The first label of a name lists this for each server, as in
 * "slow-nxdomain.x.test". "lossy" drops the first datagram, and "late" takes longer than the default timeout.
 */
export type Behaviour =
  | "answer"
  | "slow"
  | "late"
  | "lossy"
  | "silent"
  | "large"
  | "nodata"
  | "nxdomain"
  | "servfail"
  | "refused"
  | "referral";

export interface FaultyServer {
  readonly address: string;
  /** Its place in resolv.conf, from 0. */
  readonly position: number;
  /** For all names: "dead" drops queries, "closed" opens no socket, and "distant" is slow. */
  readonly state: "up" | "dead" | "closed" | "distant" | "tcpOnly";
}

/** Name servers on a test host, whose faults are chosen by the queried name. */
export class FaultyNameServers extends HostProgram {
  constructor(host: TestHost) {
    super(host, "faulty-name-servers-main.js");
  }

  listen(server: FaultyServer): Promise<void> {
    return this.ask("listen", [server]);
  }

  /** The queries so far, as "ADDRESS TYPE NAME" with a numeric type. */
  asked(): Promise<string[]> {
    return this.ask("asked", []);
  }
}
