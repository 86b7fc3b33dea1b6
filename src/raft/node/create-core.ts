import type { Random } from "../../base/random.ts";
import { defaultRaftConfig } from "../core/config.ts";
import { RawNode } from "../core/raw-node.ts";
import { decodeMemberChange } from "../storage/conf-change-codec.ts";
import type { Booted } from "./boot.ts";
import type { RaftNodeOptions } from "./raft-node-options.ts";
import { quorumTimeoutsMax } from "./timeouts.ts";

/** Creates the core of a member from what its disk holds. */
export function createCore(options: RaftNodeOptions, booted: Booted, random: Random): RawNode {
  const { raftId: id, electionTicks, heartbeatTicks } = options;
  const config = { ...defaultRaftConfig, id, electionTicks, heartbeatTicks, quorumTimeoutsMax };
  return new RawNode(
    { ...config, applied: booted.snapshot?.index ?? 0 },
    { storage: booted.mirror, random, decodeConfChange: decodeMemberChange },
  );
}
