import { api } from "../api/daemon.ts";
import { useFilter } from "../components/filter.tsx";
import { LoadError } from "../components/load-error.tsx";
import { Card, Empty, Page } from "../components/page.tsx";
import { Problems } from "../components/problems.tsx";
import { usePolled } from "../state/use-polled.ts";
import { VolumeTable } from "./volume-table.tsx";

/** Nodes report the progress of a move this often. */
const everyMs = 2000;

export function VolumesPage() {
  const polled = usePolled(api.clusterVolumes.list, [], everyMs);
  const { value, reload } = polled;
  const filter = useFilter("Filter volumes");
  const volumes = (value ?? []).filter(({ ID, Hostname, State, Users }) =>
    filter.matches(ID, Hostname, State, ...Users),
  );
  return (
    <Page
      title="Volumes"
      subtitle="A task runs where its volume is, and the volume follows when the task must move."
      actions={filter.field}
    >
      <Problems
        matches={(problem) =>
          (problem.Object === "volume" || ["volume", "backup"].includes(problem.Kind)) &&
          filter.matches(problem.Text)
        }
      />
      <LoadError of={polled} />
      {volumes.length > 0 && (
        <div class="card">
          <VolumeTable volumes={volumes} onChange={reload} />
        </div>
      )}
      {value && volumes.length === 0 && (
        <Empty>
          {filter.active
            ? "No volume matches the filter."
            : "There are no named volumes yet. A service gets one by mounting it."}
        </Empty>
      )}
    </Page>
  );
}

/** The volumes of a service, by its name, or of a node. It shows nothing if there are none. */
export function VolumesCard({
  of,
  name,
}: {
  readonly of: "service" | "node";
  readonly name: string;
}) {
  const filters = JSON.stringify({ [of]: [name] });
  const polled = usePolled(api.clusterVolumes.list, [{ filters }], everyMs);
  const { value = [], error, reload } = polled;
  if (value.length === 0 && error === undefined) return null;
  return (
    <Card title="Volumes">
      <LoadError of={polled} />
      {value.length > 0 && <VolumeTable volumes={value} onChange={reload} />}
    </Card>
  );
}
