import { useState } from "preact/hooks";
import type { ReleaseJson } from "../../../api/wire/release.ts";
import { LoadedDiff } from "../components/diff.tsx";
import { Card } from "../components/page.tsx";
import { useCluster } from "../state/live.ts";
import { lastSuccessfulRelease, releaseHealth } from "./release-state.ts";

interface Props {
  readonly release: ReleaseJson;
  readonly releases: readonly ReleaseJson[];
}

/** The diff between this release and a selectable one, by default the previous successful release. */
export function ReleaseChanges({ release: { Stack, Number: to }, releases }: Props) {
  const { services } = useCluster();
  // Release 0 stands for an empty stack.
  const [from, setFrom] = useState(lastSuccessfulRelease(releases, Stack, to)?.Number ?? 0);
  const others = releases.filter((release) => release.Number !== to);
  if (others.length === 0) return null;
  const choice = (
    <label class="row">
      Compared with
      <select value={from} onChange={(event) => setFrom(Number(event.currentTarget.value))}>
        {others.map((release) => (
          <option key={release.Number} value={release.Number}>
            release {release.Number} ({releaseHealth(release, releases, services).text})
          </option>
        ))}
        <option value={0}>an empty stack</option>
      </select>
    </label>
  );
  return (
    <Card title="Changes" actions={choice}>
      <LoadedDiff key={from} path="/console/release/diff" query={{ stack: Stack, from, to }} />
    </Card>
  );
}
