import { useMemo } from "preact/hooks";
import { Charts, useMarks } from "../metrics/charts.tsx";
import { panels } from "../metrics/panels.ts";
import { useCluster } from "../state/live.ts";
import { RangeBar } from "../time/range-bar.tsx";
import { TimelineCard } from "../timeline/timeline.tsx";

/** The metrics and the timeline of a host. They outlive its node, which then has no `id`. */
export function NodePast({ name, id }: { readonly name: string; readonly id?: string }) {
  const marks = useNodeMarks(name, id);
  return (
    <>
      <RangeBar />
      <Charts
        title="The host"
        source={{ kind: "node", name, ...(id && { live: { kind: "nodes", id } }) }}
        panels={panels.host}
        marks={marks}
      />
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

/** The node's own entries, and the releases and changes of the services that have tasks on it. */
function useNodeMarks(name: string, id: string | undefined) {
  const { tasks, services } = useCluster();
  const journal = useMarks({});
  return useMemo(() => {
    if (journal === undefined) return undefined;
    const own = [...tasks.values()].filter(({ NodeID }) => NodeID && NodeID === id);
    const users = new Set(own.map(({ ServiceID = "" }) => services.get(ServiceID)?.Spec.Name));
    const Entries = journal.Entries.filter(({ Node, Services }) =>
      Node === "" ? Services.some((service) => users.has(service)) : Node === name,
    );
    return { ...journal, Entries };
  }, [journal]);
}
