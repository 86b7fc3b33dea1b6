import type { Node } from "../../gen/skep/Node.ts";
import type { NodeDescription } from "../../gen/skep/NodeDescription.ts";
import type { NodeReport } from "../../gen/skep/NodeReport.ts";
import type { SessionMessageInput } from "../../gen/skep/SessionMessage.ts";
import type { StreamedHeartbeat } from "../../gen/skep/StreamedHeartbeat.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskStatus } from "../../gen/skep/TaskStatus.ts";
import type { StoreEvent } from "../../store/objects.ts";
import type { StoreView } from "../../store/store-view.ts";

/** What a feature adds to the sessions of nodes. */
export interface SessionPart {
  /** Its fields of the node's next message. `Sessions.wake` has them read again. */
  messageFor?(nodeId: string): SessionMessageInput;
  onHeartbeat?(nodeId: string, beat: Partial<StreamedHeartbeat>): void;
  onReport?(nodeId: string, report: NodeReport): void;
  /** `Dispatcher.contactOf` may have changed. */
  onContact?(): void;
  onEvents?(events: readonly StoreEvent[]): void;
  /** The node as it is stored with a new description. Only one part may have this method. */
  describe?(node: Node, description: NodeDescription): Node;
  /** A reported status as it is stored. */
  amendStatus?(view: StoreView, task: Task, status: TaskStatus): TaskStatus;
}
