import "./node-meters.css";
import { Fragment } from "preact";
import type { NodeMetricsJson } from "../../../api/wire/metrics.ts";
import { percent } from "../components/values.tsx";
import { metersOf } from "./meters.ts";

/** Shows a node's CPU, load, memory and disk usage. */
export function NodeMeters({ metrics }: { readonly metrics: NodeMetricsJson | undefined }) {
  return (
    <div class="meters">
      {metersOf(metrics).map(({ name, share, text, isHigh }) => (
        <Fragment key={name}>
          <span>{name}</span>
          <span class={isHigh ? "meter bad" : "meter"} style={{ "--share": percent(share) }} />
          {isHigh ? <strong>{text}</strong> : <span>{text}</span>}
        </Fragment>
      ))}
    </div>
  );
}
