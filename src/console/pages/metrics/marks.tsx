import type { JournalEntryJson } from "../../../api/wire/history.ts";
import { clockText } from "../time/clock.ts";
import type { MarkGroup } from "./mark-groups.ts";
import { inset } from "./plot-options.ts";

/** The most entries listed in a marker's tooltip. */
const entriesMax = 5;

interface Props {
  readonly groups: readonly MarkGroup[];
  /** Whether the markers are in the tab order. All charts in a card have the same markers, so only one sets this. */
  readonly isTabbable: boolean;
}

/** Markers for journal entries above a chart. Hover, tap or keyboard focus opens a marker's tooltip. */
export function Marks({ groups, isTabbable }: Props) {
  const width = `(100% - ${inset.left + inset.right}px)`;
  const styleAt = (share: number) => ({ left: `calc(${inset.left}px + ${width} * ${share})` });
  return (
    <div class="marks">
      {groups.map(({ position, later, entries }) => (
        <div key={entries[0]?.Time} class={toneOf(entries)}>
          {later.map((tickPosition) => (
            <span key={tickPosition} class="tick" style={styleAt(tickPosition)} />
          ))}
          <button
            type="button"
            style={styleAt(position)}
            tabIndex={isTabbable ? 0 : -1}
            aria-label={tooltipText(entries)}
            // Safari gives a button no focus when it is tapped.
            onClick={({ currentTarget }) => currentTarget.focus()}
            onKeyDown={({ key, currentTarget }) => key === "Escape" && currentTarget.blur()}
          >
            <span class="mark" />
          </button>
          <span class="mark-text" aria-hidden="true" data-text={tooltipText(entries)} />
        </div>
      ))}
    </div>
  );
}

function toneOf(entries: readonly JournalEntryJson[]): string {
  if (entries.some(({ IsFault }) => IsFault)) return "bad";
  return entries.some(({ Kind }) => Kind === "release") ? "good" : "change";
}

/** Lists the entries in the order of their times. If they do not all fit, faults take priority. */
function tooltipText(entries: readonly JournalEntryJson[]): string {
  const lines = entries
    .toSorted((a, b) => Number(b.IsFault) - Number(a.IsFault))
    .slice(0, entriesMax)
    .sort((a, b) => a.Time - b.Time)
    .map(({ Time, Text, User }) => `${clockText(Time)} ${Text}${User && `, by ${User}`}`);
  const more = entries.length - lines.length;
  return [...lines, ...(more > 0 ? [`and ${more} more`] : [])].join("\n");
}
