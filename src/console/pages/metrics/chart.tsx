import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import type uPlot from "uplot";
import { none } from "../components/values.tsx";
import { chooseRange } from "../navigation/location.ts";
import { zoomedTo } from "../navigation/range.ts";
import { useStore } from "../state/store.ts";
import { theme } from "../state/theme.ts";
import { clockText } from "../time/clock.ts";
import { type ChartContent, highest, latest, total } from "./lines.ts";
import { height, plotOptions } from "./plot-options.ts";
import { scales } from "./scales.ts";

interface Props {
  readonly content: ChartContent;
  /** The start of each step, and then the end of the last. */
  readonly times: readonly number[];
  readonly marks: ComponentChildren;
}

/** A time series chart. Dragging across it sets the page's time range. */
export function Chart({ content, times, marks }: Props) {
  const { title, unit, lines } = content;
  const box = useRef<HTMLDivElement>(null);
  const [Plot, setPlot] = useState<typeof uPlot>();
  const plot = useRef<uPlot | undefined>(undefined);
  const [hoveredIndex, setHoveredIndex] = useState<number>();
  // The plot is recreated whenever this key changes.
  const styleKey = [useStore(theme), unit, ...lines.map(({ colour }) => colour)].join();
  // Load uPlot lazily. The class is wrapped, because a state setter would call a function that it is given.
  useEffect(() => void import("uplot").then((loaded) => setPlot(() => loaded.default)), []);
  useEffect(() => {
    const parent = box.current;
    if (parent === null || Plot === undefined) return undefined;
    const setCursor = [({ cursor }: uPlot) => setHoveredIndex(cursor.idx ?? undefined)];
    const options = { ...plotOptions(parent, content), hooks: { setCursor, setSelect: [zoom] } };
    const instance = new Plot(options, undefined, parent);
    const observer = new ResizeObserver(() =>
      instance.setSize({ width: parent.clientWidth, height }),
    );
    observer.observe(parent);
    plot.current = instance;
    return () => {
      observer.disconnect();
      instance.destroy();
    };
  }, [Plot, styleKey]);
  useEffect(() => {
    const allSeries = lines.flatMap(({ mean, peak = [] }) => [peak, mean]);
    const columns = allSeries.map((series) => times.map((_, index) => series[index] ?? null));
    plot.current?.setData([[...times], ...columns]);
  }, [Plot, styleKey, times]);
  return (
    <figure class="chart">
      <div class="heading">
        <h3>{title}</h3>
        {hoveredIndex !== undefined && (
          <span class="muted">{clockText(times[hoveredIndex] ?? 0)}</span>
        )}
      </div>
      {marks}
      <div
        ref={box}
        role="img"
        aria-label={`${title} over time`}
        style={{ height: `${height}px` }}
      />
      <Legend content={content} hoveredIndex={hoveredIndex} />
    </figure>
  );
}

/** Shows each line's latest mean and highest peak, or its values at the hovered step. */
function Legend(props: Pick<Props, "content"> & { readonly hoveredIndex: number | undefined }) {
  const { content, hoveredIndex } = props;
  const { unit, lines, omitted } = content;
  const text = (value?: number | null) =>
    typeof value === "number" ? scales[unit].format(value) : none;
  const overall = unit === "count" ? total : latest;
  return (
    <figcaption>
      {lines.map(({ name, colour, mean, peak }) => (
        <p key={name} style={{ "--curve": `var(${colour})` }}>
          <span>{name}</span>{" "}
          <strong>{text(hoveredIndex === undefined ? overall(mean) : mean[hoveredIndex])}</strong>{" "}
          <span class="muted">
            {peak &&
              `peak ${text(hoveredIndex === undefined ? highest(peak) : peak[hoveredIndex])}`}
          </span>
        </p>
      ))}
      {omitted > 0 && <span class="muted">and {omitted} with lower peaks</span>}
    </figcaption>
  );
}

function zoom(plot: uPlot): void {
  const { left, width } = plot.select;
  if (width === 0) return;
  chooseRange(zoomedTo(plot.posToVal(left, "x"), plot.posToVal(left + width, "x")));
  plot.setSelect({ left: 0, top: 0, width: 0, height: 0 }, false);
}
