import { relative } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { configOf } from "../../export/print-config.ts";
import { scopedName } from "../../names.ts";
import { type Finding, flagsText } from "../../undo-checks/finding.ts";
import type { BuildOutcome, Redeploy } from "./build-records.ts";
import { hasComposeFiles, replay } from "./replay.ts";

/** Whether the project would differ if this deploy also read a compose file of the last one, as that has recorded it. */
export function composeFileHasEffect({ reading, groups }: Redeploy, path: string): boolean {
  const { inputs, context } = reading;
  const { Files, Folder } = groups[0].inputs;
  const recorded = Files.filter(({ Kind }) => Kind === "compose");
  const file = recorded.find(({ Path }) => relative(Folder, Path) === path);
  if (file === undefined || !hasComposeFiles(inputs)) return true;
  const restored = file === recorded[0] ? [file, ...inputs.Files] : [...inputs.Files, file];
  const [without, withFile] = [inputs.Files, restored].map((files) =>
    configOf(replay({ ...inputs, Files: files }, context).model),
  );
  return !isDeepStrictEqual(without, withFile);
}

/** Reports services that are now built without a `--build-arg` that their previous build had. */
export function droppedBuildArguments(
  { reading, groups }: Redeploy,
  { buildArgsByService }: BuildOutcome,
): Finding[] {
  const buildable = reading.model.services.flatMap(({ name, build }) =>
    build ? scopedName(reading.context.stack, name) : [],
  );
  // The first group is that of the last deploy.
  return (groups[0].inputs.Builds?.Services ?? []).flatMap(({ Name, Arguments }): Finding | [] => {
    const dropped = Arguments.filter(
      (name) => buildArgsByService.get(Name)?.includes(name) === false,
    );
    if (dropped.length === 0 || !buildable.includes(Name)) return [];
    const text = `builds ${Name} without ${flagsText("--build-arg", dropped)}, which the last deploy had; give it again, or keep the image with --no-build`;
    return { kind: "sources", text };
  });
}
