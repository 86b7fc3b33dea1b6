import type { JournalEntryJson } from "../../api/wire/history.ts";
import { clockText } from "../time/clock.ts";
import type { MarkGroup } from "./mark-groups.ts";
import { inset } from "./plot-options.ts";

/** Further entries of a mark are only counted. */
const entriesMax = 5;

interface Props {
  readonly groups: readonly MarkGroup[];
  /** All charts of a card have the same marks, so the Tab key stops only at those of one. */
  readonly takesTab: boolean;
}

/** The journal's entries above a chart. Pointer, finger and keyboard all open a mark's text. */
export function Marks({ groups, takesTab }: Props) {
  const width = `(100% - ${inset.left + inset.right}px)`;
  const place = (share: number) => ({ left: `calc(${inset.left}px + ${width} * ${share})` });
  return (
    <div class="marks">
      {groups.map(({ share, later, entries }) => (
        <div key={entries[0]?.Time} class={toneOf(entries)}>
          {later.map((at) => (
            <span key={at} class="tick" style={place(at)} />
          ))}
          <button
            type="button"
            style={place(share)}
            tabIndex={takesTab ? 0 : -1}
            aria-label={textOf(entries)}
            // Safari gives a button no focus when it is tapped.
            onClick={({ currentTarget }) => currentTarget.focus()}
            onKeyDown={({ key, currentTarget }) => key === "Escape" && currentTarget.blur()}
          >
            <span class="mark" />
          </button>
          <span class="mark-text" aria-hidden="true" data-text={textOf(entries)} />
        </div>
      ))}
    </div>
  );
}

function toneOf(entries: readonly JournalEntryJson[]): string {
  if (entries.some(({ IsFault }) => IsFault)) return "bad";
  return entries.some(({ Kind }) => Kind === "release") ? "good" : "change";
}

function textOf(entries: readonly JournalEntryJson[]): string {
  const lines = entries
    .toSorted((a, b) => Number(b.IsFault) - Number(a.IsFault))
    .slice(0, entriesMax)
    .sort((a, b) => a.Time - b.Time)
    .map(({ Time, Text, User }) => `${clockText(Time)} ${Text}${User && `, by ${User}`}`);
  const more = entries.length - lines.length;
  return [...lines, ...(more > 0 ? [`and ${more} more`] : [])].join("\n");
}
