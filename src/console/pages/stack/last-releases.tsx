import type { ReleaseJson } from "../../../api/wire/release.ts";
import { LoadError } from "../components/load-error.tsx";
import { Card } from "../components/page.tsx";
import { Status } from "../components/status.tsx";
import { Age } from "../components/values.tsx";
import { href } from "../navigation/location.ts";
import { releaseHealth } from "../releases/release-state.ts";
import { Changes, Commit } from "../releases/releases-page.tsx";
import { RollbackButton } from "../releases/roll-back.tsx";
import { useCluster } from "../state/live.ts";
import type { Polled } from "../state/use-polled.ts";

const shownMax = 4;

interface Props {
  readonly stack: string;
  readonly releases: Polled<ReleaseJson[]>;
}

export function LastReleases({ stack, releases }: Props) {
  const { services } = useCluster();
  const all = (releases.value ?? []).toSorted((a, b) => b.Number - a.Number);
  const link = all.length > 0 && <a href={href("releases", stack)}>All releases</a>;
  return (
    <Card title="Last releases" actions={link}>
      <LoadError of={releases} />
      {releases.value?.length === 0 && <p class="muted">The stack has no releases.</p>}
      {all.slice(0, shownMax).map((release) => (
        <div key={release.Number} class="last-release">
          <div class="heading">
            <div class="row">
              <a href={href("releases", stack, String(release.Number))}>Release {release.Number}</a>
              <Status {...releaseHealth(release, all, services)} />
            </div>
            <RollbackButton release={release} releases={all} onChange={releases.reload} />
          </div>
          <p class="hint">
            <Age time={release.CreatedAt ?? ""} />
            {release.User && ` by ${release.User}`} {release.GitCommit && <Commit {...release} />}
          </p>
          <Changes {...release} />
        </div>
      ))}
    </Card>
  );
}
