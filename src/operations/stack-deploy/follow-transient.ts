import { isUpdatePaused } from "../../api/wire/reasons.ts";
import type {
  ReleaseJson,
  ReleaseProgressJson,
  ReleaseServiceJson,
} from "../../api/wire/release.ts";
import { ignoring } from "../../client/routes/api-error.ts";
import { fetchLines } from "../../client/text/fetch-texts.ts";
import type { StackPlan } from "../../project/plan/plan-stack.ts";
import { progressReporter } from "../progress.ts";
import { withRetry } from "../retry-request.ts";
import { notice, type OperationSession } from "../session.ts";
import { cancelRelease, getRelease } from "../stacks/release-calls.ts";
import { awaitOutcome, type Observation, throwUnlessDone } from "../wait/await-outcome.ts";
import type { ChangeState, GracePeriods } from "../wait/outcome.ts";

/**
 * Reports each service of a transient release when the leader has written it. Rejects if a dependency fails, is blocked
 * or takes longer than `timeoutMs`, and on Ctrl-C. The release then ends, and the remaining services stay as they are.
 */
export async function followTransient(
  session: OperationSession,
  created: ReleaseJson,
  plan: StackPlan,
  { timeoutMs, graceMs }: { readonly timeoutMs: number; readonly graceMs: GracePeriods },
): Promise<void> {
  const { Stack, Number: number, Services } = created;
  let reported = 0;
  let wait = { title: "", untilMs: 0, show: progressReporter(session) };
  const changeWhileWaiting = (
    { Name, Awaits, Note, Blocker }: ReleaseProgressJson,
    steps: readonly ReleaseProgressJson[],
  ): ChangeState => {
    if (Awaits === undefined) return { kind: "working", blockers: [] };
    const title = `${Awaits.Service} (${Awaits.Condition})`;
    const untilMs = session.now() + timeoutMs;
    if (title !== wait.title) wait = { title, untilMs, show: progressReporter(session) };
    // Time spent on transferring a volume does not count.
    if (Awaits.IsTransferring) wait.untilMs = untilMs;
    if (session.now() > wait.untilMs) {
      const message = `service ${Name} waited ${timeoutMs / 1000} s for ${title}; see \`skep service ps ${Awaits.Service}\`, and deploy again`;
      return { kind: "failed", message };
    }
    const head = [`Waiting for service ${title}`, ...(Note ? [Note] : [])];
    const { lines, logLines } = fetchLines(steps.flatMap(({ Fetches = [] }) => Fetches));
    wait.show([...head, ...lines], [...head, ...logLines]);
    return { kind: "working", blockers: [Blocker] };
  };
  // The value is the step that waits, while the release is in progress.
  const observe = async (): Promise<Observation<ReleaseProgressJson | undefined>> => {
    const release = await getRelease(session, Stack, number, { isBrief: true }).catch(
      ignoring(404),
    );
    if (!release?.Transient) {
      const message = `another deploy or a removal of stack ${Stack} has taken over`;
      return { change: { kind: "failed", message }, value: undefined };
    }
    const { State, Failure, Progress = [] } = release;
    const passed = Progress.filter((step) => step.State === "done").length;
    for (const step of Services.slice(reported, passed)) session.emit(notice(stepLine(step, plan)));
    reported = Math.max(reported, passed);
    if (Failure)
      return {
        change: { kind: "failed", message: Failure.Message, taskId: Failure.TaskID },
        value: undefined,
      };
    if (State === "deployed") return { change: { kind: "done" }, value: undefined };
    const next = Progress[passed];
    return {
      change: next ? changeWhileWaiting(next, Progress) : { kind: "working", blockers: [] },
      value: next,
    };
  };
  const { outcome, value: next } = await awaitOutcome(session, observe, { graceMs });
  if (next === undefined) return await throwUnlessDone(session, outcome, "");
  // The release may have ended a moment ago.
  await withRetry(session, () => cancelRelease(session, Stack, number)).catch(ignoring(400, 409));
  const note = `service ${next.Name} is blocked by ${next.Awaits?.Service}, so it and those after it were not deployed`;
  await throwUnlessDone(session, outcome, note);
  throw new Error(`interrupted: service ${next.Name} and those after it were not deployed`);
}

/** What the leader has done to networks, secrets and configs by accepting the release. */
export function objectLines({ Networks, Secrets, Configs }: ReleaseJson): string[] {
  const fileLines = (noun: string, files: ReleaseJson["Secrets"]) =>
    files.flatMap(({ Name, Outcome }) =>
      Outcome === "unchanged"
        ? []
        : `${Outcome === "created" ? "Creating" : "Updating"} ${noun} ${Name}`,
    );
  return [
    ...Networks.flatMap(({ Name, GetsEncrypted }) =>
      GetsEncrypted ? `Encrypting network ${Name}` : [],
    ),
    ...Networks.flatMap(({ Name, IsNew }) => (IsNew ? `Creating network ${Name}` : [])),
    ...fileLines("secret", Secrets),
    ...fileLines("config", Configs),
  ];
}

/** What a step does, in the words of `docker stack deploy` where that has some. */
export function stepLine(
  { Name, Action, WasStopped }: ReleaseServiceJson,
  plan: StackPlan,
): string {
  if (Action === "remove") return `Removing service ${Name}`;
  if (Action === "create") return `Creating service ${Name}`;
  if (Action === "keep") return `Service ${Name} is up to date`;
  const {
    present,
    changes = [],
    runsAgain,
  } = plan.services.find(({ name }) => name === Name) ?? {};
  if (runsAgain) return `Running service ${Name} again, because it has failed`;
  const isSame = changes.length === 0 && Action !== "update";
  if (isSame && WasStopped) return `Starting service ${Name}`;
  const verb = isSame && present && isUpdatePaused(present) ? "Resuming the update of" : "Updating";
  return `${verb} service ${Name} (id: ${present?.ID})`;
}
