import { stackLabel } from "../../../api/syntax/stack-label.ts";
import type { WatchMessage } from "../../../gen/skep/WatchMessage.ts";
import type { Entry } from "../../../platform/problems/model/entry.ts";
import type { JournalApi } from "../../../platform/problems/model/journal-api.ts";
import type { LocalEvent } from "../../backend.ts";
import { taskIdLabel } from "../../find-container.ts";
import { problemFilterFor } from "./stack-reads.ts";
import type { StackView } from "./stack-view.ts";

/** The journal of the stacks in view, including removed ones, and of the nodes. */
export function stackJournal(journal: JournalApi, view: StackView): Partial<JournalApi> {
  const isProblemShown = problemFilterFor(view);
  const isShown = ({ fact, stack = "", node, services }: Entry): boolean => {
    if (fact.type === "problem") return isProblemShown({ ...fact, stack });
    const isOnlyAboutNode = Boolean(node) && !services;
    return view.includes(stack) || fact.type === "swarm-restored" || isOnlyAboutNode;
  };
  return {
    now: () => journal.now(),
    search(search) {
      if (search.stack) view.requireStack(search.stack);
      return journal.search({
        ...search,
        filter: (entry) => isShown(entry) && search.filter(entry),
      });
    },
    events(range, signal) {
      const { past, live } = journal.events(range, signal);
      return { past: swarmEventsIn(view, past), live: swarmEventsIn(view, live) };
    },
  };
}

/** The events of nodes, and of the objects of the stacks in view. */
export async function* swarmEventsIn(
  view: StackView,
  events: AsyncIterable<WatchMessage>,
): AsyncGenerator<WatchMessage> {
  for await (const event of events)
    if (event.object === "node" || view.includes(event.stack ?? "")) yield event;
}

/** The events of the containers of the tasks in view. Their attributes include the container's labels. */
export async function* localEventsIn(
  view: StackView,
  events: AsyncIterable<LocalEvent>,
): AsyncGenerator<LocalEvent> {
  for await (const event of events) {
    const { [stackLabel]: stack = "", [taskIdLabel]: taskId } = event.attributes;
    if (event.type === "container" && taskId && view.includes(stack)) yield event;
  }
}
