import { type Measure, measures, type Unit } from "../../api/syntax/measures.ts";
import { formatMemory } from "../../base/size.ts";

const short = (value: number) => (value >= 10 ? Math.round(value) : Number(value.toPrecision(2)));

const texts: Readonly<Record<Unit, (value: number) => string>> = {
  cores: (value) => `${value.toFixed(2)} cores`,
  bytes: formatMemory,
  "bytes/s": (value) => `${formatMemory(value)}/s`,
  "1/s": (value) => `${short(value)}/s`,
  share: (value) => `${Math.round(value * 100)} %`,
  ms: (value) => (value >= 1_000 ? `${short(value / 1_000)} s` : `${short(value)} ms`),
  number: (value) => String(short(value)),
  count: (value) => String(Math.round(value)),
};

/** Pure: a value with its unit. */
export function figureText(measure: Measure, value: number): string {
  return texts[measures[measure].unit](value);
}
