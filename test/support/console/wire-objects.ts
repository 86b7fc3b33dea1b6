import type { NodeJson } from "../../../src/api/wire/node.ts";
import type { ServiceHealthJson, ServiceJson } from "../../../src/api/wire/service.ts";
import type { TaskJson, TaskStateJson } from "../../../src/api/wire/task.ts";

const meta = { Version: { Index: 1 }, CreatedAt: "", UpdatedAt: "" };

export function wireNode(ID: string, State: "ready" | "down" = "ready"): NodeJson {
  const Description = { Platform: {}, Resources: {}, Engine: {}, TLSInfo: {} };
  return { ...meta, ID, Spec: { Labels: {} }, Description, Status: { State } };
}

/** The service "web", which wants one task. */
export function wireService(RunningTasks = 0): ServiceJson {
  const Mode = { Replicated: { Replicas: 1 } };
  const Spec = { Name: "web", Labels: {}, TaskTemplate: { ForceUpdate: 0 }, Mode };
  const ServiceStatus = { RunningTasks, DesiredTasks: 1, CompletedTasks: 0 };
  const Standing = wireStanding(RunningTasks, 1);
  return { ...meta, ID: "web", Spec, Endpoint: {}, ServiceStatus, Standing };
}

/** The leader's evaluation of a service that runs `Ready` of `Wanted` tasks. */
export function wireStanding(Ready: number, Wanted: number): ServiceHealthJson {
  const shortState = Ready === 0 ? "down" : "degraded";
  return {
    State: Ready >= Wanted ? "running" : shortState,
    Serves: Ready > 0,
    Wanted,
    Ready,
    Completed: 0,
    HasStarted: Ready > 0,
    OnSchedule: false,
    Problem: Ready >= Wanted ? "" : `service web runs ${Ready} of ${Wanted} tasks`,
    GivenUpTaskID: "",
    Blocker: null,
  };
}

/** A task in slot 1 of "web" on the node "up". Tasks with a higher `order` are newer. */
export function wireTask(
  order: number,
  State: TaskStateJson,
  DesiredState: TaskStateJson = "running",
  more: Partial<TaskJson> = {},
): TaskJson {
  return {
    ...meta,
    ID: `t${order}`,
    CreatedAt: new Date(order).toISOString(),
    Labels: {},
    Spec: { ForceUpdate: 0 },
    ServiceID: "web",
    Slot: 1,
    NodeID: "up",
    Status: { State, PortStatus: {}, ...(State === "failed" ? { Err: "exit 3" } : {}) },
    DesiredState,
    Volumes: null,
    ...more,
  };
}
