import type { SwarmJson, SwarmSpecJson } from "../../api/wire/swarm.ts";
import type { Session } from "../session.ts";

/** A token or key that an update of the swarm replaces by a new one. */
export type Rotation = "worker-token" | "manager-token" | "unlock-key";

/** Writes the swarm's settings. It fails when somebody else has changed them since `swarm` was read. */
export async function updateSwarm(
  session: Session,
  swarm: SwarmJson,
  spec: SwarmSpecJson,
  rotation?: Rotation,
): Promise<void> {
  const query = {
    version: swarm.Version.Index,
    rotateWorkerToken: rotation === "worker-token",
    rotateManagerToken: rotation === "manager-token",
    rotateManagerUnlockKey: rotation === "unlock-key",
  };
  await session.client.swarm.update(spec, { ...query, onWarning: session.warn });
}
