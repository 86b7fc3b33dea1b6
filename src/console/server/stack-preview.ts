import { relative } from "node:path";
import type { Mask } from "../../api/syntax/variables/mask.ts";
import type { StackProblemJson } from "../../api/wire/console-stack.ts";
import type { DryRunResponseJson } from "../../api/wire/dry-run.ts";
import type { ReleaseJson } from "../../api/wire/release.ts";
import { placementText } from "../../project/plan/print-diff.ts";

const goals: Readonly<Record<string, string>> = {
  service_started: "has started",
  service_healthy: "is healthy",
  service_completed_successfully: "has completed",
};

/** Finds the place in a message such as "/shop/compose.yaml:3:5: …", if it is in one of the editor's `paths`. */
export function problemOf(
  text: string,
  folder: string,
  paths: readonly string[],
  mask: Mask,
): StackProblemJson {
  const [, file = "", line, rest = ""] = /^(\/.*?):(\d+)(?::\d+)?: (.*)$/s.exec(text) ?? [];
  const path = relative(folder, file || folder);
  const isInEditor = paths.includes(path);
  const message = mask(isInEditor ? rest : text).replaceAll(`${folder}/`, "./");
  return isInEditor ? { message, place: { path, line: Number(line) } } : { message };
}

/** What each service that the release changes waits for. */
export function orderLines({ Services }: ReleaseJson): string[] {
  return Services.filter(({ Action }) => !["keep", "record", "remove"].includes(Action)).flatMap(
    ({ Name, DependsOn }) =>
      DependsOn.map(
        ({ Service, Condition }) => `${Name} waits until ${Service} ${goals[Condition] ?? "is up"}`,
      ),
  );
}

/** Where tasks would run. The dry run of services does not know that a release starts stopped ones, and retries jobs. */
export function releasePlacementText(release: ReleaseJson, placed: DryRunResponseJson): string {
  return placed.Services.map((service) => {
    const { WasStopped, Action } = release.Services.find(({ Name }) => Name === service.Name) ?? {};
    const starts = Action === "retry" || (WasStopped && Action === "update");
    return starts && service.Tasks.length + service.Unplaced.length === 0
      ? `service ${service.Name}\n    its tasks are placed when it starts`
      : placementText({ ...placed, Services: [service] });
  }).join("\n");
}
