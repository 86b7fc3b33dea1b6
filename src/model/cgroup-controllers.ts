/** The kernel's cgroup controllers that apply a container's limits. A host may lack any of them. */
export const limitControllers = ["memory", "cpu", "cpuset", "pids"] as const;
export type LimitController = (typeof limitControllers)[number];
