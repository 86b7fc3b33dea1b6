import type uPlot from "uplot";
import { tickText } from "../time/clock.ts";
import { type ChartContent, isolatedPoints } from "./lines.ts";
import { scales } from "./scales.ts";

export const height = 140;
/** The plot area's margins, in pixels. */
export const inset = { left: 58, right: 16 };

const tickSeconds = [
  ...[0.25, 0.5, 1, 2, 5, 10, 15, 30].map((minutes) => minutes * 60),
  ...[1, 2, 3, 6, 12].map((hours) => hours * 3600),
  ...[1, 2, 3, 5, 7, 10, 15, 30].map((days) => days * 86_400),
];

/** How uPlot draws a chart. Each line has two series: its peaks, and then its means. */
export function plotOptions(parent: HTMLElement, { unit, lines }: ChartContent): uPlot.Options {
  const { format, top, steps } = scales[unit];
  const style = getComputedStyle(parent);
  const colourOf = (name: string) => style.getPropertyValue(name);
  const axis = {
    stroke: colourOf("--muted"),
    font: `11px ${style.fontFamily}`,
    ticks: { show: false },
  };
  const lineSeries = (stroke: string, width: number): uPlot.Series => ({
    stroke,
    width,
    points: {
      show: false,
      size: 4,
      fill: stroke,
      filter: ({ data }, index) => isolatedPoints(data[index] ?? []),
    },
  });
  // The two hex digits appended to a colour are its alpha channel.
  const series = lines.flatMap(({ colour, peak }) => [
    lineSeries(`${colourOf(colour)}66`, 0.75),
    {
      ...lineSeries(colourOf(colour), 1.5),
      // A limit is dashed. Apart from counts, only limits have no peaks.
      ...(peak === undefined && unit !== "count" && { dash: [5, 3] }),
      ...(lines.length === 1 && { fill: `${colourOf(colour)}12` }),
    },
  ]);
  return {
    width: parent.clientWidth,
    height,
    padding: [8, inset.right, 0, 0],
    legend: { show: false },
    cursor: {
      y: false,
      points: { show: false },
      drag: { setScale: false, dist: 6 },
      // All charts share the hover position, but not the drag that zooms.
      sync: { key: "page", filters: { pub: (type) => !["mousedown", "mouseup"].includes(type) } },
    },
    series: [{}, ...series], // The first series is the time axis.
    // Shade the area between each line's peaks and means.
    bands: lines.map(({ colour }, index) => ({
      series: [2 * index + 1, 2 * index + 2],
      fill: `${colourOf(colour)}30`,
    })),
    scales: {
      // Leave 10% of headroom, except above a share, whose axis should end at 100%.
      y: { range: (_plot, _min, max) => [0, Math.max(top, unit === "share" ? max : max * 1.1)] },
    },
    axes: [
      {
        ...axis,
        size: 24,
        space: 56,
        incrs: tickSeconds,
        grid: { show: false },
        values: (_plot, ticks, _axis, _space, step) => ticks.map((tick) => tickText(tick, step)),
      },
      {
        ...axis,
        size: inset.left,
        space: 24,
        ...(steps && { incrs: steps }),
        grid: { stroke: colourOf("--line"), width: 1 },
        values: (_plot, ticks) => ticks.map(format),
      },
    ],
  };
}
