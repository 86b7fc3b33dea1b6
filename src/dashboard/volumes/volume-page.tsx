import { isTracked } from "../../api/wire/cluster-volume.ts";
import { api } from "../api/daemon.ts";
import { Page } from "../components/page.tsx";
import { ReadProblem } from "../components/read-problem.tsx";
import { href } from "../shell/location.ts";
import { usePolled } from "../state/use-polled.ts";
import { Backups } from "./backups.tsx";
import { VolumeTable } from "./volume-table.tsx";

/** A volume with its backups. */
export function VolumePage({ id }: { readonly id: string }) {
  const polled = usePolled(api.clusterVolumes.inspect, [id], 2000);
  const volume = polled.value?.find(isTracked);
  return (
    <Page title={id} subtitle={<a href={href("volumes")}>All volumes</a>}>
      <ReadProblem of={polled} />
      {polled.value && (
        <div class="card">
          <VolumeTable volumes={polled.value} onChange={polled.reload} />
        </div>
      )}
      {volume && <Backups volume={volume} name={id} onChange={polled.reload} />}
    </Page>
  );
}
