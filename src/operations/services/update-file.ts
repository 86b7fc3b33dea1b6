import { isJob } from "../../api/wire/service.ts";
import { errorMessage } from "../../base/errors.ts";
import type { ChangeGuardFlags } from "../guard/choose-action.ts";
import { guardedWrite } from "../guard/guarded-writes.ts";
import { notice, warning } from "../session.ts";
import { awaitRoutes, type WaitChoice } from "../wait/await-outcome.ts";
import { waitForService } from "../wait/wait.ts";
import type { ServiceSession } from "./service-event.ts";

/** Gives a secret or config a new version. Rejects if the update of a service was paused or rolled back. */
export async function updateFile(
  session: ServiceSession,
  noun: "secret" | "config",
  name: string,
  data: Buffer,
  { detach = false, quiet = false, ...flags }: WaitChoice & ChangeGuardFlags,
): Promise<void> {
  const { client } = session;
  const body = { Data: data.toString("base64") };
  const { Changed, UpdatedServices, Warnings } = await guardedWrite(session, flags, (extras) =>
    client[`${noun}s`].addVersion(name, body, extras),
  );
  session.emit(
    notice(`${noun} ${name} ${Changed ? "has a new version" : "has this content already"}`),
  );
  for (const text of Warnings) session.emit(warning(text));
  // A route's login or error page changes without an update of its service.
  const option = noun === "secret" ? "login=" : "error-page=";
  if (Changed && !detach)
    await awaitRoutes(session, ({ Options }) => Options.some((text) => text.startsWith(option)));
  const problems: string[] = [];
  for (const service of UpdatedServices) {
    const { Spec, AwaitsRun } = await client.services.inspect(service);
    if (isJob(Spec) || AwaitsRun) {
      session.emit(
        notice(`${isJob(Spec) ? "Job" : "Service"} ${service} has it from its next run on`),
      );
      continue;
    }
    session.emit(notice(`Updating service ${service}`));
    if (detach || session.interrupted.aborted) continue;
    await waitForService(session, service, { quiet }).catch((error: unknown) =>
      problems.push(`service ${service}: ${errorMessage(error)}`),
    );
  }
  if (problems.length === 0) return;
  const revertHint = `to go back, run "skep ${noun} update ${name}" with the former content`;
  throw new Error([...problems, `${noun} ${name} keeps the new content; ${revertHint}`].join("\n"));
}
