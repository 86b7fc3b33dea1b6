import type { ImageFetchJson } from "../../api/wire/image-fetch.ts";

// The web console uses this file too, so it must not import Node.js modules.

/** Further downloads are only counted, so that the display fits a terminal. */
const linesMax = 5;

/** Says which images are being fetched, and where. `logLines` lack the amounts, which change all the time. */
export function fetchLines(fetches: readonly ImageFetchJson[]): {
  readonly lines: string[];
  readonly logLines: string[];
} {
  const shown = fetches.slice(0, linesMax);
  const titleOf = ({ Service, Hostname }: ImageFetchJson) =>
    `fetching the image of ${Service} on ${Hostname}`;
  const more = fetches.length > linesMax ? [`and ${fetches.length - linesMax} more`] : [];
  return {
    lines: [...shown.map((it) => `${titleOf(it)}${it.Note && `: ${it.Note}`}`), ...more],
    logLines: shown.map(titleOf),
  };
}
