import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import { isOutdatedBy } from "./generations.ts";
import { type CopyInfo, isInFinalSend, isReplaced } from "./next-copy-step.ts";

/** Why a task may not use a volume now. */
export interface UseBlocker {
  readonly reason: string;
  /** Whether waiting is likely to help. Otherwise the task is rejected after a short time. */
  readonly isTransient: boolean;
}

export interface VolumeUse {
  readonly name: string;
  /** The name of the task's service. */
  readonly service: string;
  /** The leader's commands for the volume name; undefined until the assignments are complete. */
  readonly commands: readonly VolumeOrder[] | undefined;
  /** The copy that the task would get. Without one, it would create an empty volume. */
  readonly copy: CopyInfo | undefined;
  /** Undefined if the node holds no lease for the copy. */
  readonly isLeaseValid?: boolean | undefined;
}

/** What prevents preparing or starting a task with a named volume; undefined if nothing does. */
export function findUseBlocker({
  name,
  service,
  commands,
  copy,
  isLeaseValid,
}: VolumeUse): UseBlocker | undefined {
  const wait = (why: string): UseBlocker => ({
    reason: `volume ${name}: ${why}`,
    isTransient: true,
  });
  const refuse = (why: string): UseBlocker => ({ ...wait(why), isTransient: false });
  const unconfirmed = wait("no manager has confirmed yet that this node's copy is the valid one");
  if (commands === undefined) return copy?.state === "COPY_EXTERNAL" ? undefined : unconfirmed;
  const homes = commands.flatMap(({ home }) => home ?? []);
  const serviceHomes = homes.filter(({ neededBy }) => neededBy.includes(service));
  const validCopyIds = (serviceHomes.length > 0 ? serviceHomes : homes)
    .map(({ copyId }) => copyId)
    .filter(Boolean);
  if (validCopyIds.length > 0 && !validCopyIds.includes(copy?.id ?? "")) {
    const found = copy === undefined ? "is missing" : "is not the volume that has this name";
    return refuse(
      `its data (copy ${validCopyIds[0]}) ${found} on this node, and a task never starts on other data; see \`skep volume ls --cluster\``,
    );
  }
  if (copy === undefined) return undefined;
  if (commands.some((command) => isOutdatedBy(command, copy))) {
    return refuse(
      "this node's copy is older than what the cluster has seen of it; see `skep volume ls --cluster`",
    );
  }
  if (isReplaced(commands, copy.id)) {
    return refuse("this node's copy is out of date, and is set aside once no container has it");
  }
  if (!(isLeaseValid ?? homes.every(({ lease }) => lease !== "LEASE_REQUIRED"))) return unconfirmed;
  const isSealed = copy.isSealed || isInFinalSend(commands, copy.id);
  return isSealed ? wait("it is being moved to another node") : undefined;
}
