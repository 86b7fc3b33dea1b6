import { Card } from "../components/page.tsx";
import { Curves } from "../metrics/curves.tsx";
import { panels } from "../metrics/panels.ts";
import { RangeBar } from "../time/range-bar.tsx";
import { Timeline, useTimeline } from "../timeline/timeline.tsx";

/** The curves and the timeline of a host. They outlive its node, which then has no `id`. */
export function NodePast({ name, id }: { readonly name: string; readonly id?: string }) {
  const timeline = useTimeline({ node: name });
  // Unlike the journal of the node, this has the releases of its services.
  const marks = timeline.value;
  return (
    <>
      <RangeBar />
      <Curves
        title="The host"
        source={{ kind: "node", name, ...(id && { live: { kind: "nodes", id } }) }}
        panels={panels.host}
        marks={marks}
      />
      <Curves
        title="What used it"
        source={{ node: name }}
        panels={panels.hostUsers}
        marks={marks}
        note={`These were on ${name} in this time. A service's figures include its tasks on other nodes.`}
      />
      <Card title="Timeline">
        <Timeline read={timeline} />
      </Card>
    </>
  );
}
