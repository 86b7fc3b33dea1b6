import { must } from "../../../base/assert.ts";
import type { TaskExecHandlers } from "../../../gen/skep/TaskExec.ts";
import { notLeader } from "../../../manager/common/not-leader.ts";
import type { ServiceHandlers } from "../../../rpc/api.ts";
import type { RoleRule } from "../../../rpc/roles.ts";
import type { ExecRelay } from "./exec-relay.ts";

interface Leader {
  readonly execRelay: ExecRelay;
  readonly oneOffs: Pick<ExecRelay, "run">;
}

export interface TaskExecDeps {
  /** Undefined unless this manager is the leader. */
  readonly active: () => Leader | undefined;
  readonly leaderAddress: () => string | undefined;
}

export const taskExecRoles = {
  Run: "manager",
  SendInput: "manager",
  Take: "worker",
  SendOutput: "worker",
} as const satisfies Record<string, RoleRule>;

/** Handles the TaskExec service. A manager that is not the leader responds with the leader's address. */
export function taskExecHandlers(deps: TaskExecDeps): ServiceHandlers<TaskExecHandlers> {
  const leader = (): Leader => {
    const active = deps.active();
    if (active === undefined) throw notLeader(deps.leaderAddress());
    return active;
  };
  const relay = (): ExecRelay => leader().execRelay;
  return {
    async run(command, { signal }, stream) {
      await (command.oneOff ? leader().oneOffs : relay()).run(command, stream, signal);
    },
    async sendInput(messages) {
      await relay().input(messages);
      return {};
    },
    async take({ execId }, { peer, signal }, stream) {
      await relay().take(must(peer, "the caller's certificate").nodeId, execId, stream, signal);
    },
    async sendOutput(messages, { peer }) {
      await relay().output(must(peer, "the caller's certificate").nodeId, messages);
      return {};
    },
  };
}
