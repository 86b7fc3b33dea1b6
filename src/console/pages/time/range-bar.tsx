import "./range-bar.css";
import { useState } from "preact/hooks";
import { Dialog } from "../components/dialog.tsx";
import { chooseRange, currentQuery } from "../navigation/location.ts";
import { parsePeriod, periodOf, presets, readRange, type TimeRange } from "../navigation/range.ts";
import { clockText, inputText, zoneName } from "./clock.ts";
import { useRange } from "./use-range.ts";

const titles: Readonly<Record<string, string>> = {
  "5m": "5 minutes",
  "15m": "15 minutes",
  "1h": "hour",
  "6h": "6 hours",
  "24h": "24 hours",
  "7d": "7 days",
  "30d": "30 days",
};

/** The time range selector for the charts, timelines and logs below it. */
export function RangeBar() {
  const range = useRange();
  const [isOpen, setOpen] = useState(false);
  return (
    <section class="range-bar heading" aria-label="Range of time">
      <p>
        <strong>{rangeText(range)}</strong> <span class="muted">Times are in {zoneName}</span>
        {readRange(currentQuery()) === undefined && (
          <span class="alarming" role="alert">
            {" "}
            The range in the address is not valid. Write it as in ?last=10m, up to 30d.
          </span>
        )}
      </p>
      <div class="segments">
        {presets.map((preset) => (
          <button
            key={preset}
            type="button"
            title={rangeText(preset)}
            aria-pressed={preset === range}
            onClick={() => chooseRange(preset)}
          >
            {preset}
          </button>
        ))}
        <button
          type="button"
          aria-pressed={typeof range !== "string"}
          onClick={() => setOpen(true)}
        >
          From…
        </button>
      </div>
      {isOpen && <CustomRangeDialog range={range} onClose={() => setOpen(false)} />}
    </section>
  );
}

function CustomRangeDialog({
  range,
  onClose,
}: {
  readonly range: TimeRange;
  readonly onClose: () => void;
}) {
  const [{ since, until }] = useState(periodOf(range, Date.now()));
  const action = async (fields: FormData) => {
    const period = parsePeriod(String(fields.get("from")), String(fields.get("to")));
    if (period === undefined) throw new Error("The beginning must lie between 1970 and the end.");
    if (period.since * 1000 >= Date.now()) throw new Error("The beginning must lie in the past.");
    chooseRange(period);
  };
  // The field has no seconds, so round the end up to a whole minute.
  const untilText = until ? inputText(until + 59) : "";
  return (
    <Dialog title="Choose a range" submit={{ label: "Show", action }} onClose={onClose}>
      <label class="field">
        From
        <input type="datetime-local" name="from" required defaultValue={inputText(since)} />
      </label>
      <label class="field">
        To
        <input type="datetime-local" name="to" defaultValue={untilText} />
      </label>
      <p class="muted">Both are in {zoneName}. Without an end, the page follows the present.</p>
    </Dialog>
  );
}

function rangeText(range: TimeRange): string {
  if (typeof range === "string") return `The last ${titles[range] ?? range}`;
  return `${clockText(range.since)} to ${range.until === undefined ? "now" : clockText(range.until)}`;
}
