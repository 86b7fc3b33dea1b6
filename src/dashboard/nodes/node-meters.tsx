import "./node-meters.css";
import { Fragment } from "preact";
import type { NodeMetricsJson } from "../../api/wire/metrics.ts";
import { percent } from "../components/values.tsx";
import { metersOf } from "./meters.ts";

/** How busy and how full a node's host is. */
export function NodeMeters({ figures }: { readonly figures: NodeMetricsJson | undefined }) {
  return (
    <div class="meters">
      {metersOf(figures).map(({ name, share, text, isHigh }) => (
        <Fragment key={name}>
          <span>{name}</span>
          <span class={isHigh ? "meter bad" : "meter"} style={{ "--share": percent(share) }} />
          {isHigh ? <strong>{text}</strong> : <span>{text}</span>}
        </Fragment>
      ))}
    </div>
  );
}
