import { certificateIn } from "../../api/syntax/routes/certificate-label.ts";
import type { ChangeGuardFlags } from "../../operations/guard/choose-action.ts";
import { guardedWrite } from "../../operations/guard/guarded-writes.ts";
import { invalid, parseLabels } from "../../project/values/values.ts";
import type { Session } from "../session.ts";

export interface LabelChanges extends ChangeGuardFlags {
  readonly labelAdd?: readonly string[];
  readonly labelRm?: readonly string[];
}

/** Changes the labels of a secret or config, which restarts no task. */
export async function updateLabels(
  session: Session,
  noun: "secret" | "config",
  name: string,
  { labelAdd = [], labelRm = [], ...flags }: LabelChanges,
): Promise<void> {
  const added = parseLabels("--label-add", labelAdd);
  const pair = labelRm.find((key) => key.includes("="));
  if (pair !== undefined) throw invalid("--label-rm", pair, "a key, without =value");
  const { client } = session;
  const { ID, Version, Spec } = await client[`${noun}s`].inspect(name);
  const currentLabels = Object.entries(Spec.Labels ?? {});
  const missing = labelRm.find((key) => !currentLabels.some(([other]) => other === key));
  if (missing !== undefined) throw invalid("--label-rm", missing, `a label of ${noun} ${name}`);
  const remaining = Object.fromEntries(currentLabels.filter(([key]) => !labelRm.includes(key)));
  const spec = { Name: Spec.Name, Labels: { ...remaining, ...added } };
  await guardedWrite(
    session,
    flags,
    (extras) => client[`${noun}s`].update(ID, spec, { ...extras, version: Version.Index }),
    // A label that turns the certificate off is the command's purpose.
    { requested: certificateIn(spec.Labels) === "false" ? ["certificate"] : [] },
  );
  session.print(name);
}
