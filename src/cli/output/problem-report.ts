import type { Session } from "../session.ts";
import { formatTemplate } from "../text/list.ts";

/** Prints a report as text, as JSON or with a template. Throws if it lists problems, so the CLI exits with 1. */
export async function printReport<Report extends { readonly Problems: readonly unknown[] }>(
  session: Pick<Session, "print">,
  format: string,
  load: () => Promise<Report>,
  textOf: (report: Report) => string,
): Promise<void> {
  const { length } = (await printFormatted(session, format, load, textOf)).Problems;
  if (length > 0) throw new Error(`${length} problem${length === 1 ? "" : "s"} found`);
}

/** The same for a report that leaves the exit code alone. */
export async function printFormatted<Report extends object>(
  session: Pick<Session, "print">,
  format: string,
  load: () => Promise<Report>,
  textOf: (report: Report) => string,
): Promise<Report> {
  const template =
    format === "" || format === "json" ? undefined : formatTemplate(format, "no value");
  const report = await load();
  if (template !== undefined) session.print(template.render(report), true);
  else session.print(format === "json" ? JSON.stringify(report) : textOf(report));
  return report;
}
