import { withoutValues } from "../../api/syntax/diff-values.ts";
import { parseAnswers } from "../../api/syntax/findings.ts";
import type { PreviewJson } from "../../api/wire/console.ts";
import { field } from "../../base/json-field.ts";
import { ApiError } from "../../client/routes/api-error.ts";
import type { DeployEvent } from "../../operations/deploy/context.ts";
import type { ChangeGuardFlags } from "../../operations/guard/choose-action.ts";
import { unansweredIn } from "../../operations/guard/review-findings.ts";
import { changesText } from "../../operations/releases/release-texts.ts";
import { isMessage, type Message, type OperationSession } from "../../operations/session.ts";
import { textField } from "./fields.ts";
import { type JsonCall, maskFindings, type SocketCall } from "./route.ts";

type DeploySession = OperationSession<DeployEvent>;

/** The answers that the user has ticked: the field `accept`, with names separated by commas. */
export function answersOf(body: unknown): { readonly accept: string[] } {
  const text = field(body, "accept") === undefined ? "" : textField(body, "accept");
  return { accept: parseAnswers("accept", text) };
}

/**
 * Serves a PreviewDialog. A request without the field `diff` gets the preview. One that sends the preview's `diff` back
 * runs the operation, unless that would now do something else.
 */
export async function previewOrRun<T>(
  call: JsonCall,
  operation: (session: DeploySession, options: ChangeGuardFlags) => Promise<T>,
): Promise<PreviewJson | T> {
  const answers = answersOf(call.body);
  const { preview } = await previewOperation(call, (session) =>
    operation(session, { ...answers, dryRun: true }),
  );
  if (field(call.body, "diff") === undefined) return preview;
  if (textField(call.body, "diff") === preview.diff) return await operation(call.session, answers);
  throw new ApiError(409, "The cluster has changed meanwhile. Close this dialog, and look again.");
}

/** Collects what a dry run says, with stored values masked. Its result is not masked. */
export async function previewOperation<T>(
  { session }: Pick<JsonCall, "session">,
  dryRun: (session: DeploySession) => Promise<T>,
): Promise<{ readonly result: T; readonly preview: PreviewJson }> {
  const messages: Message[] = [];
  let diff = "";
  const result = await dryRun({
    ...session,
    emit: (event) => {
      if (isMessage(event)) messages.push(event);
      else if (event.kind === "changes") diff = changesText(event.release, false);
    },
  });
  const mask = session.masks.message;
  const preview = {
    diff: mask(diff),
    messages: messages.flatMap(({ kind, text, needsAnswer }) =>
      needsAnswer ? [] : { kind, text: mask(text) },
    ),
    questions: maskFindings(unansweredIn(messages), mask),
  };
  return { result, preview };
}

/** The session of a socket route. It sends the lines that the CLI prints to a pipe. */
export function streamingSession({ session, socket }: SocketCall): DeploySession {
  const send = (text: string) => socket.send(Buffer.from(`${session.masks.message(text)}\n`));
  return {
    ...session,
    emit: (event) => {
      if (event.kind === "warning") send(`WARNING: ${event.text}`);
      else if (event.kind === "notice") send(event.text);
      else if (event.kind === "changes") send(withoutValues(changesText(event.release, false)));
      else if (event.kind === "progress")
        for (const line of event.logLines) if (!event.previous.logLines.includes(line)) send(line);
    },
  };
}
