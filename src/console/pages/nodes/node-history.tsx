import { useMemo } from "preact/hooks";
import { Charts, useMarks } from "../metrics/charts.tsx";
import { panels } from "../metrics/panels.ts";
import { useCluster } from "../state/live.ts";
import { RangeBar } from "../time/range-bar.tsx";
import { TimelineCard } from "../timeline/timeline.tsx";

/** A host's metrics and timeline. These remain available after the node is removed, in which case `id` is absent. */
export function NodeHistory({ name, id }: { readonly name: string; readonly id?: string }) {
  const marks = useNodeMarks(name, id);
  return (
    <>
      <RangeBar />
      <Charts title="The host" source={{ kind: "node", name }} panels={panels.host} marks={marks} />
      <Charts
        title="What used it"
        source={{ node: name }}
        panels={panels.hostUsers}
        marks={marks}
        note={`These were on ${name} in this time. A service's metrics include its tasks on other nodes.`}
      />
      <TimelineCard node={name} />
    </>
  );
}

/** Chart markers: the node's journal entries, plus releases and changes of the services that run on it. */
function useNodeMarks(name: string, id: string | undefined) {
  const { tasks, services } = useCluster();
  const { value: journal, error } = useMarks({});
  const value = useMemo(() => {
    if (journal === undefined) return undefined;
    const nodeTasks = [...tasks.values()].filter(({ NodeID }) => NodeID && NodeID === id);
    const serviceNames = new Set(
      nodeTasks.map(({ ServiceID = "" }) => services.get(ServiceID)?.Spec.Name),
    );
    const Entries = journal.Entries.filter(({ Node, Services }) =>
      Node === "" ? Services.some((service) => serviceNames.has(service)) : Node === name,
    );
    return { ...journal, Entries };
  }, [journal]);
  return { value, error };
}
