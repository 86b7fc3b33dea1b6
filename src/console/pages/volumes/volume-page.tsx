import { isTracked } from "../../../api/wire/cluster-volume.ts";
import { api } from "../api/daemon.ts";
import { LoadError } from "../components/load-error.tsx";
import { Page } from "../components/page.tsx";
import { Problems } from "../components/problems.tsx";
import { Charts, useMarks } from "../metrics/charts.tsx";
import { panels } from "../metrics/panels.ts";
import { href } from "../navigation/location.ts";
import { stackOf } from "../stacks/stack-list.tsx";
import { usePolled } from "../state/use-polled.ts";
import { RangeBar } from "../time/range-bar.tsx";
import { Backups } from "./backups.tsx";
import { VolumeTable } from "./volume-table.tsx";

/** The page of one volume, with its backups and a chart of its size. */
export function VolumePage({ id }: { readonly id: string }) {
  const polled = usePolled(api.clusterVolumes.inspect, [id], 2000);
  // Backups are shown only for a "tracked" volume, one with a single valid copy in the cluster.
  const volume = polled.value?.find(isTracked);
  return (
    <Page title={id} subtitle={<a href={href("volumes")}>All volumes</a>}>
      <Problems
        matches={({ ObjectID }) =>
          ObjectID === id || (ObjectID !== "" && ObjectID === volume?.NodeID)
        }
      />
      <LoadError of={polled} />
      {polled.value && (
        <div class="card">
          <VolumeTable volumes={polled.value} onChange={polled.reload} />
        </div>
      )}
      {volume && <Backups volume={volume} name={id} onChange={polled.reload} />}
      {!polled.isForbidden && <SizeChart name={id} stack={volume && stackOf({ Spec: volume })} />}
    </Page>
  );
}

function SizeChart({ name, stack }: { readonly name: string; readonly stack: string | undefined }) {
  return (
    <>
      <RangeBar />
      <Charts
        source={{ kind: "volume", name }}
        panels={panels.volume}
        marks={useMarks(stack ? { stack } : { volume: name })}
      />
    </>
  );
}
