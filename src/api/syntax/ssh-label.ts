import type { Labels } from "./service-labels.ts";

/** The label of a node that has its ssh:// address. `node add` sets it, and contexts learn the managers from it. */
export const sshLabel = "skep.ssh";
export const sshIn = (labels: Labels | undefined) => labels?.[sshLabel];
