import {
  filesTargetOf,
  overwriteLabel,
  preserveLabel,
} from "../../api/syntax/project-files/marks.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { encodeFilters } from "../../client/routes/filters.ts";
import { withRetry } from "../retry-request.ts";
import { type OperationSession, warning } from "../session.ts";

/** Warns about project files that tasks have modified too, where that fails no deploy, as after a rollback. */
export async function warnOfConflicts(
  session: OperationSession,
  services: readonly ServiceJson[],
): Promise<void> {
  // Services with writable project files: "lay" copies files into a volume, "files-rw" mounts them read-write.
  const writers = services.filter(({ Spec }) =>
    Spec.TaskTemplate.ContainerSpec?.Secrets?.some(({ File }) =>
      ["lay", "files-rw"].includes(filesTargetOf(File?.Name)?.use ?? ""),
    ),
  );
  if (writers.length === 0) return;
  const filters = encodeFilters({
    service: writers.map(({ ID }) => ID),
    "desired-state": ["running"],
  });
  const tasks = await withRetry(session, () => session.client.tasks.list({ filters }));
  for (const { ID, Spec } of writers) {
    const serviceTasks = tasks.filter(({ ServiceID }) => ServiceID === ID);
    const paths = [...new Set(serviceTasks.flatMap(({ Status }) => Status.ConflictingFiles ?? []))];
    if (paths.length === 0) continue;
    session.emit(
      warning(
        `service ${Spec.Name} keeps ${paths.join(", ")} as it was written in the cluster, so the project's change is not in effect; to replace it and keep a copy, add \`${overwriteLabel}: ${paths.join()}\` to the service's labels; or end this warning with \`${preserveLabel}: ${paths.join()}\``,
      ),
    );
  }
}
