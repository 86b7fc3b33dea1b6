import type { Unit } from "../../../api/syntax/metric-definitions.ts";
import { formatMemory } from "../../../base/size.ts";

interface Scale {
  readonly format: (value: number) => string;
  /** The axis reaches at least this value, so that noise does not look like load. */
  readonly top: number;
  /** The allowed intervals between axis ticks. */
  readonly steps?: number[];
}

const steps = Array.from({ length: 50 }, (_, exponent) => 2 ** exponent);
const decimalsFor = (value: number): number => {
  if (value < 10) return 2;
  return value < 100 ? 1 : 0;
};
const rounded = (value: number) => Number(value.toFixed(decimalsFor(value)));
const percent = (value: number) => `${rounded(value * 100)}%`;
const bytes = (value: number) => formatMemory(Math.round(value));
const plain: Scale = { format: (value) => String(rounded(value)), top: 2, steps };

/** Axis settings per unit. Formats are more precise than the timeline's, so that adjacent tick labels differ. */
export const scales: Readonly<Record<Unit, Scale>> = {
  cores: { format: percent, top: 0.04 },
  share: { format: percent, top: 1, steps: [0.25, 0.5, 1] },
  bytes: { format: bytes, top: 2 ** 20, steps },
  "bytes/s": { format: (value) => `${bytes(value)}/s`, top: 1024, steps },
  "1/s": { format: (value) => `${rounded(value)}/s`, top: 1 },
  ms: { format: (ms) => (ms < 1000 ? `${rounded(ms)} ms` : `${rounded(ms / 1000)} s`), top: 10 },
  number: plain,
  count: plain,
};
