import { type ClusterError, invalidArgument } from "../../base/errors.ts";
import { outdatedText } from "../../base/version-skew.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { Store } from "../../store/store.ts";
import { changeNode } from "../common/change-node.ts";

/**
 * Records the version of a node that is older than the previous release, and returns the error for its session. It goes
 * down by its missed heartbeats, like one whose daemon has stopped, and keeps its containers.
 */
export async function refuseOutdatedNode(
  store: Store,
  nodeId: string,
  description: NodeDescription,
  version: string,
): Promise<ClusterError> {
  const { engine, hostname } = description;
  await store.update((tx) => {
    changeNode(tx, nodeId, (node) => ({
      ...node,
      description: { ...(node.description ?? { ...description, images: null }), engine },
    }));
  });
  // An agent logs this code and retries. After PERMISSION_DENIED, it may consider itself removed.
  return invalidArgument(outdatedText(`node ${hostname || nodeId}`, version));
}
