import type {
  ClusterMetricsJson,
  MetricsRowJson,
  NodeMetricsJson,
} from "../../api/wire/metrics.ts";
import { formatMemory } from "../../base/size.ts";
import { escapeControl } from "../../client/text/escape-control.ts";
import type { TopState } from "./keys.ts";
import { views } from "./selection.ts";
import { columnsOf, omittedNote, type Row, rowsOf, showsTraffic, type TopColumn } from "./table.ts";

export interface Size {
  readonly columns: number;
  readonly rows: number;
}

/** The latest metrics, and the error of the last refresh, if any. */
export interface Content {
  readonly metrics: ClusterMetricsJson;
  readonly problem: string;
}

/** The number of lines around the rows: summary, view tabs, note, column titles and key help. */
export const frameLines = 5;

const gap = "  ";
/** Columns are left out before names are cut to less than this. */
const nameWidthMin = 16;
const cellWidthMax = 28;
/** The order in which columns are dropped on a narrow screen. The sort column is never dropped. */
const dropOrder =
  "P99 P50 Cores MemPerc Sent Received Connections Pressure Steal Throttled Restarts Waiting Latency P95 NearestLimit Tasks State Node ErrorPerc Requests MemUsage CPUPerc HostMemPerc MemoryKills Strains Load DiskPerc HostCPUPerc".split(
    " ",
  );
const leftAligned = ["Name", "Node", "State", "Strains", "NearestLimit"];

const bold = (line: string) => `\x1b[1m${line}\x1b[m`;
const inverse = (line: string) => `\x1b[7m${line}\x1b[m`;

/** The lines of the live view. They fill the screen exactly, and none is too long. */
export function screenLines(content: Content, state: TopState, size: Size): string[] {
  const { metrics } = content;
  const clip = (line: string): string => escapeControl(line).slice(0, size.columns);
  const notes = noteLines(content, size.columns);
  const rows = rowsOf(metrics, state);
  const marked = Math.max(
    0,
    rows.findIndex(({ ID }) => ID === state.markedId),
  );
  const extraNoteLines = notes.length - 1; // `frameLines` includes one.
  const pageRows = Math.max(1, size.rows - frameLines - extraNoteLines);
  const pageStart = marked - (marked % pageRows);
  const page = rows.slice(pageStart, pageStart + pageRows);
  const shown = columnsOf(state.view, showsTraffic(rows, state.sort), rows);
  const [titles = "", ...body] = tableLines(page, shown, state, size.columns).map(clip);
  const range =
    rows.length > pageRows ? `${pageStart + 1}-${pageStart + page.length} of ${rows.length}` : "";
  const keys = state.isTyping
    ? `Name contains: ${state.name}_  (Enter keeps, Esc clears)`
    : "q quit  Tab view  < > sort  r reverse  / filter  Enter tasks  Esc back";
  return [
    clip(summary(metrics.Nodes)),
    clip([...headings(metrics, state), range].join(gap)),
    ...[...notes, titles].map(bold),
    ...Array.from({ length: pageRows }, (_, index) => {
      const line = body[index];
      if (line === undefined) return index === 0 ? clip(`No ${state.view} to show.`) : "";
      return index === marked - pageStart ? inverse(line) : line;
    }),
    clip(keys),
  ].slice(0, size.rows);
}

function summary(nodes: readonly NodeMetricsJson[]): string {
  const up = nodes.filter(({ State }) => State !== "down");
  const sum = (pick: (node: NodeMetricsJson) => number | undefined): number =>
    up.reduce((total, node) => total + (pick(node) ?? 0), 0);
  const usedMemory = formatMemory(sum((node) => node.Host?.MemoryBytes ?? node.Usage?.MemoryBytes));
  const usedCores = sum(({ Host, Usage, TotalCPUs }) =>
    Host?.CPU ? Host.CPU * TotalCPUs : Usage?.CPUs,
  );
  return [
    `Nodes ${up.length}/${nodes.length}`,
    `Tasks ${sum((node) => node.RunningTasks)}`,
    `Cores ${usedCores.toFixed(2)}/${sum((node) => node.TotalCPUs)}`,
    `Memory ${usedMemory}/${formatMemory(sum((node) => node.Host?.MemoryTotalBytes ?? node.TotalMemoryBytes))}`,
  ].join(gap);
}

function headings({ Services, Nodes }: ClusterMetricsJson, state: TopState): string[] {
  const nameOf = (rows: readonly MetricsRowJson[], ref: string): string =>
    rows.find(({ ID }) => ID === ref)?.Name ?? ref;
  const filters = {
    service: nameOf(Services, state.service),
    node: nameOf(Nodes, state.node),
    name: state.name,
  };
  return [
    views.map((view) => (view === state.view ? `[${view}]` : ` ${view} `)).join(""),
    ...Object.entries(filters).flatMap(([key, value]) => (value === "" ? [] : `${key}=${value}`)),
  ];
}

/** One to four lines, wrapped between words where possible. */
function noteLines({ metrics, problem }: Content, width: number): string[] {
  const omitted = metrics.OmittedTasks > 0 ? omittedNote(metrics) : "";
  const note = problem === "" ? omitted : `Not up to date. ${problem}`;
  const line = new RegExp(`\\S.{0,${width - 1}}(?= |$)|\\S{${width}}`, "g");
  return escapeControl(note.replaceAll("\n", " ")).match(line)?.slice(0, 4) ?? [""];
}

function tableLines(
  rows: readonly Row[],
  shown: readonly TopColumn[],
  state: TopState,
  width: number,
): string[] {
  // Names ascend and numbers descend, unless the order is reversed.
  const isDescending = state.sort === "name" ? state.isReversed : !state.isReversed;
  const arrow = isDescending ? " v" : " ^";
  let columns = shown.map(({ title, field, sort, text }) => {
    const isSorted = sort === state.sort;
    const cells = [title + (isSorted ? arrow : ""), ...rows.map((row) => escapeControl(text(row)))];
    // Numbers get room to grow, so that the columns do not jump with each update.
    const widthMin = sort === undefined ? 0 : 7;
    const longest = Math.max(widthMin, ...cells.map(({ length }) => length));
    return {
      field,
      isSorted,
      cells,
      width: field === "Name" ? longest : Math.min(longest, cellWidthMax),
    };
  });
  const nameWidth = columns[0]?.width ?? 0;
  const availableNameWidth = (): number =>
    columns.slice(1).reduce((remaining, column) => remaining - gap.length - column.width, width);
  for (const dropped of dropOrder) {
    if (availableNameWidth() >= Math.min(nameWidth, nameWidthMin)) break;
    columns = columns.filter(({ field, isSorted }) => isSorted || field !== dropped);
  }
  const padded = columns.map(({ field, cells, width: naturalWidth }) => {
    const cellWidth =
      field === "Name" ? Math.max(4, Math.min(naturalWidth, availableNameWidth())) : naturalWidth;
    return cells.map((cell) =>
      leftAligned.includes(field)
        ? truncateMiddle(cell, cellWidth).padEnd(cellWidth)
        : cell.padStart(cellWidth),
    );
  });
  return Array.from({ length: rows.length + 1 }, (_, line) =>
    padded.map((cells) => cells[line]).join(gap),
  );
}

/** Keeps the end too, because names often differ only in their last digits. */
function truncateMiddle(text: string, width: number): string {
  const tail = Math.floor(width / 3);
  return text.length <= width ? text : `${text.slice(0, width - tail - 1)}~${text.slice(-tail)}`;
}
