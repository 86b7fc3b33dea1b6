import { contextLinesMax, searchedHeader } from "../../api/syntax/log-pattern.ts";
import type { ContainerLogOptions } from "../backend/containers.ts";
import type { LocalNode } from "../backend.ts";
import { badRequest } from "../http/http-error.ts";
import { queryInteger } from "../http/query.ts";

interface LogSearch {
  readonly options: Pick<ContainerLogOptions, "pattern" | "context">;
  /** They tell the client that the lines are filtered already. */
  readonly headers: Record<string, string>;
}

/** Reads the parameters `grep`, `before` and `after`, which are not part of Docker's API. */
export async function readLogSearch(query: URLSearchParams, node: LocalNode): Promise<LogSearch> {
  const pattern = query.get("grep");
  const context = { before: lineCount(query, "before"), after: lineCount(query, "after") };
  const hasContext = context.before + context.after > 0;
  if (!pattern && hasContext) throw badRequest("the parameters before and after need grep");
  if (!pattern) return { options: {}, headers: {} };
  await node.checkLogPattern(pattern);
  return {
    options: { pattern, ...(hasContext && { context }) },
    headers: { [searchedHeader]: hasContext ? "context" : "1" },
  };
}

function lineCount(query: URLSearchParams, name: string): number {
  const count = queryInteger(query, name, 0);
  if (count >= 0 && count <= contextLinesMax) return count;
  throw badRequest(`invalid ${name}: give a number of lines from 0 to ${contextLinesMax}`);
}
