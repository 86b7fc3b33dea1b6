import { ClusterError, failedPrecondition } from "../../base/errors.ts";
import type { ChannelPool } from "../../rpc/channel-pool.ts";
import type { RaftControl } from "./raft-control.ts";

const moveCallMs = 8_000;

type MemberAddress = { readonly nodeId: string; readonly address: string };

/** Asks the leader to reach this manager at another address. Any other manager may lead, so all are asked. */
export async function announceAddress(
  self: MemberAddress,
  raft: RaftControl,
  channels: Pick<ChannelPool, "unary">,
): Promise<void> {
  const { isLeader, members } = raft.status();
  if (isLeader) return void (await moveMember(self, raft));
  await Promise.any(
    members
      .filter(({ nodeId }) => nodeId !== self.nodeId)
      .map(({ address }) =>
        channels.unary(
          address,
          "RaftMembership",
          "Move",
          { address: self.address },
          { timeoutMs: moveCallMs },
        ),
      ),
  );
}

/** Changes a member's address, on the leader, and returns its raft id. It keeps its log and its vote. */
export async function moveMember(
  { nodeId, address }: MemberAddress,
  raft: Pick<RaftControl, "status" | "reachable" | "addMember">,
): Promise<number> {
  const { members, raftId: ownId } = raft.status();
  const member = members.find((candidate) => candidate.nodeId === nodeId);
  if (member === undefined) throw new ClusterError("NOT_FOUND", `node ${nodeId} is no raft member`);
  const { raftId } = member;
  // `member.address` is where the leader has found the member. If it responds there, a caller at another address is a
  // clone, and the two could vote twice in one term.
  if (raftId !== ownId && member.address !== address && raft.reachable(raftId)) {
    throw failedPrecondition(`node ${nodeId} still answers at ${member.address}`);
  }
  await raft.addMember({ raftId, nodeId, address });
  return raftId;
}
