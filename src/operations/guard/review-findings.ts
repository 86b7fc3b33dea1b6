import { accepts, type GuardFindingKind, isHarmful } from "../../api/syntax/findings.ts";
import type { GuardFindingJson } from "../../api/wire/guard.ts";
import { acceptKey } from "../../project/schema/answers.ts";
import type { OnUndo } from "../../project/schema/decode-objects.ts";
import { flagsText } from "../../project/undo-checks/finding.ts";
import { type Message, type OperationSession, warning } from "../session.ts";
import { type ChangeGuardFlags, chooseAction, type GuardAction, mayAsk } from "./choose-action.ts";
import { fetchOnUndoSetting } from "./deployed-setting.ts";

const wordings = {
  change: { question: "Go on anyway?", outcome: "nothing was changed" },
  deploy: { question: "Deploy anyway?", outcome: "nothing was deployed" },
  rollback: { question: "Roll back anyway?", outcome: "nothing was rolled back" },
};

export interface ReviewOptions {
  readonly noun?: keyof typeof wordings;
  /** The `x-skep-on-undo` of the compose files. Defaults to the setting in each affected stack's current release. */
  readonly setting?: OnUndo | undefined;
  /** Whether the command reads compose files, in which the user can answer. */
  readonly readsFiles?: boolean;
  /** The kinds of finding that are the command's very purpose. */
  readonly requested?: readonly GuardFindingKind[];
  /** The kinds of finding that would only repeat the command line, and are not even shown. */
  readonly ignored?: readonly GuardFindingKind[];
}

/** The change was not made. Repeat it with the names of `findings` in `accept`. */
export class GuardRefusal extends Error {
  /** The findings that need an answer. */
  readonly findings: readonly GuardFindingJson[];
  /** The message without the advice, which names flags. */
  readonly summary: string;

  constructor(messages: readonly Message[], outcome: string, advice: string) {
    const summary = [...messages.map(({ text }) => text), outcome].join("\n");
    super(`${summary}; ${advice}`);
    this.findings = unansweredIn(messages);
    this.summary = summary;
  }
}

export function unansweredIn(messages: readonly Message[]): GuardFindingJson[] {
  return messages.flatMap(({ findings = [], needsAnswer }) => (needsAnswer ? findings : []));
}

/** Reports the findings before a change. Throws GuardRefusal unless all of them are accepted. A dry run only warns. */
export async function reviewFindings(
  session: OperationSession,
  all: readonly GuardFindingJson[],
  flags: ChangeGuardFlags,
  options: ReviewOptions = {},
): Promise<void> {
  const { noun = "change", ignored = [] } = options;
  const findings = all.filter((finding) => !isAmong(ignored, finding));
  const open = findings.filter(
    (finding) => !finding.Answered && !flags.accept?.some((name) => accepts(name, nameOf(finding))),
  );
  const actions = await chooseActions(session, open, flags, options);
  const refused = open.filter((finding) => actions.get(finding) === "refuse");
  const { question, outcome } = wordings[noun];
  const messages = findings.map((finding) => ({
    ...warning(actions.has(finding) ? findingMessage(finding) : finding.Text),
    findings: [finding],
    needsAnswer: refused.includes(finding),
  }));
  if (refused.length > 0) {
    const advice = answerAdvice(refused, options.readsFiles ?? false);
    if (!flags.dryRun) throw new GuardRefusal(messages, outcome, advice);
    const text = `the ${noun} would be refused for that; ${advice}`;
    messages.push({ ...warning(text), findings: [], needsAnswer: true });
  }
  for (const message of messages) session.emit(message);
  if (!flags.dryRun && [...actions.values()].includes("ask")) await session.confirm?.(question);
}

export function findingMessage({ Text, Advice }: GuardFindingJson): string {
  return Advice === "" ? Text : `${Text}; ${Advice}`;
}

/** The name by which an answer accepts the finding. */
export function nameOf({ Name, Kind }: GuardFindingJson): string {
  return Name || `${Kind}:*`;
}

async function chooseActions(
  session: OperationSession,
  findings: readonly GuardFindingJson[],
  flags: ChangeGuardFlags,
  { setting: ofFiles, requested = [] }: ReviewOptions,
): Promise<Map<GuardFindingJson, GuardAction>> {
  const actions = new Map<GuardFindingJson, GuardAction>();
  for (const [stack, ofStack] of Map.groupBy(findings, ({ Stack }) => Stack)) {
    const setting = ofFiles ?? (await fetchOnUndoSetting(session, stack));
    for (const finding of ofStack) {
      const severity = isHarmful(finding.Kind) ? "harm" : "notice";
      const effect = isAmong(requested, finding) ? "purpose" : severity;
      actions.set(
        finding,
        chooseAction({ flags, setting, canAsk: mayAsk(session, flags), effect }),
      );
    }
  }
  return actions;
}

function answerAdvice(refused: readonly GuardFindingJson[], readsFiles: boolean): string {
  const names = [...new Set(refused.map(nameOf))];
  const flag = `if you mean it, add ${flagsText("--accept", names)}`;
  if (!readsFiles) return flag;
  const entries = [...new Set(refused.map((finding) => finding.Answer ?? nameOf(finding)))];
  return `${flag}; or add to this list in the compose file, keeping its other entries: \`${acceptKey}: ${JSON.stringify(entries)}\``;
}

function isAmong(kinds: readonly string[], { Kind }: GuardFindingJson): boolean {
  return kinds.includes(Kind);
}
