import { useState } from "preact/hooks";
import type { ReleaseJson } from "../../api/wire/release.ts";
import { Diff } from "../components/diff.tsx";
import { Card, Problem } from "../components/page.tsx";
import { useCluster } from "../state/live.ts";
import { useConsoleCall } from "../state/use-console-call.ts";
import { lastGood, releaseHealth } from "./release-state.ts";

interface Props {
  readonly release: ReleaseJson;
  readonly releases: readonly ReleaseJson[];
}

/** The diff from another release to this one; at first from the one that was serving before it. */
export function ReleaseChanges({ release: { Stack, Number: to }, releases }: Props) {
  const { services } = useCluster();
  const [from, setFrom] = useState(lastGood(releases, Stack, to)?.Number ?? 0);
  const others = releases.filter((one) => one.Number !== to);
  if (others.length === 0) return null;
  const choice = (
    <label class="row">
      Compared with
      <select value={from} onChange={(event) => setFrom(Number(event.currentTarget.value))}>
        {others.map((one) => (
          <option key={one.Number} value={one.Number}>
            release {one.Number} ({releaseHealth(one, releases, services).text})
          </option>
        ))}
        <option value={0}>an empty stack</option>
      </select>
    </label>
  );
  return (
    <Card title="Changes" actions={choice}>
      <Between key={from} stack={Stack} from={from} to={to} />
    </Card>
  );
}

function Between(query: { readonly stack: string; readonly from: number; readonly to: number }) {
  const { value = "Comparing…", error } = useConsoleCall<string>("/console/release/diff", query);
  return error ? <Problem error={error} /> : <Diff text={value || "No setting differs."} />;
}
