import { useEffect, useRef, useState } from "preact/hooks";
import type uPlot from "uplot";
import type { CurveJson } from "../../api/wire/metrics.ts";
import { theme } from "../shell/theme.ts";
import { useStore } from "../state/store.ts";

const height = 140;
const clock = new Intl.DateTimeFormat(undefined, { timeStyle: "medium", hourCycle: "h23" });

export interface Unit {
  readonly format: (value: number) => string;
  /** The axis reaches at least this value, so that noise does not look like load. */
  readonly top: number;
  /** The possible distances of the axis' ticks. */
  readonly steps?: number[];
}

interface Props {
  readonly title: string;
  readonly unit: Unit;
  readonly times: readonly number[];
  /** One or two curves by their names. The second is dashed. */
  readonly curves: Readonly<Record<string, CurveJson>>;
  /** The second curve is a limit or counts errors. */
  readonly warns?: boolean;
}

/** Curves over time. The caption has the latest values, or those under the pointer. */
export function Chart({ title, unit, times, curves, warns = false }: Props) {
  const box = useRef<HTMLDivElement>(null);
  const [plot, setPlot] = useState<uPlot>();
  const [pointed, setPointed] = useState<number>();
  const colours = useStore(theme);
  const count = Object.keys(curves).length;
  useEffect(() => {
    const parent = box.current;
    if (parent === null) return undefined;
    const opened = import("uplot").then(({ default: Plot }) => {
      const hooks = { setCursor: [({ cursor }: uPlot) => setPointed(cursor.idx ?? undefined)] };
      const made = new Plot({ ...optionsOf(parent, unit, count), hooks }, undefined, parent);
      const observer = new ResizeObserver(() =>
        made.setSize({ width: parent.clientWidth, height }),
      );
      observer.observe(parent);
      setPlot(made);
      return () => {
        observer.disconnect();
        made.destroy();
      };
    });
    return () => void opened.then((close) => close());
  }, [colours, unit, count]);
  useEffect(
    () => plot?.setData([[...times], ...Object.values(curves).map((curve) => [...curve])]),
    [plot, times],
  );
  return (
    <figure class={warns ? "chart warns" : "chart"}>
      <figcaption class="row">
        <h3>{title}</h3>
        {Object.entries(curves).map(([name, curve]) => {
          const value = curve.at(pointed ?? -1);
          return (
            <span key={name}>
              {typeof value === "number" ? unit.format(value) : "–"} {name}
            </span>
          );
        })}
        {pointed !== undefined && (
          <time class="muted">{clock.format((times[pointed] ?? 0) * 1000)}</time>
        )}
      </figcaption>
      <div
        ref={box}
        role="img"
        aria-label={`${title} over time`}
        style={{ height: `${height}px` }}
      />
    </figure>
  );
}

function optionsOf(
  parent: HTMLElement,
  { format, top, steps }: Unit,
  count: number,
): uPlot.Options {
  const style = getComputedStyle(parent);
  const colour = (name: string) => style.getPropertyValue(name);
  const axis = {
    stroke: colour("--muted"),
    font: `11px ${style.fontFamily}`,
    ticks: { show: false },
  };
  const line = { width: 1.5, points: { size: 3 } };
  const lines = [
    { ...line, stroke: colour("--accent"), fill: `${colour("--honey")}26` },
    { ...line, stroke: colour("--second"), dash: [5, 3] },
  ];
  return {
    width: parent.clientWidth,
    height,
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    series: [{}, ...lines.slice(0, count)],
    scales: {
      x: {
        range: ({ data: [times] }) => {
          const last = times[times.length - 1] ?? 0;
          return [Math.min(times[0] ?? 0, last - 60), last];
        },
      },
      y: { range: (_plot, _min, max) => [0, Math.max(top, max * 1.1)] },
    },
    axes: [
      {
        ...axis,
        size: 24,
        space: 80,
        grid: { show: false },
        values: (_plot, ticks) => ticks.map((tick) => clock.format(tick * 1000)),
      },
      {
        ...axis,
        size: 64,
        space: 24,
        ...(steps && { incrs: steps }),
        grid: { stroke: colour("--line"), width: 1 },
        values: (_plot, ticks) => ticks.map(format),
      },
    ],
  };
}
