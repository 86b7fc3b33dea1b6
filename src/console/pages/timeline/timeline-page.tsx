import { useFilter } from "../components/filter.tsx";
import { Page } from "../components/page.tsx";
import { RangeBar } from "../time/range-bar.tsx";
import { Timeline, useTimeline } from "./timeline.tsx";

/** The timeline of the whole swarm. */
export function TimelinePage() {
  const read = useTimeline({});
  const filter = useFilter("Filter the timeline");
  return (
    <Page
      title="Timeline"
      subtitle="What happened and who did it, and then the metrics that left their usual range."
      actions={filter.field}
    >
      <RangeBar />
      <div class="card">
        <Timeline read={read} matches={filter.matches} />
      </div>
    </Page>
  );
}
