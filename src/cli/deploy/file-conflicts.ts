import { filesTargetOf, overwriteLabel } from "../../api/syntax/project-files/marks.ts";
import type { ServiceJson } from "../../api/wire/service.ts";
import { patiently } from "../patiently.ts";
import { filterQuery, type Session } from "../session.ts";

/** Names the files at which the project's changes are not in effect, because a service has changed them too. */
export async function warnOfConflicts(
  session: Session,
  services: readonly ServiceJson[],
): Promise<void> {
  const writers = services.filter(({ Spec }) =>
    Spec.TaskTemplate.ContainerSpec?.Secrets?.some(({ File }) =>
      ["lay", "files-rw"].includes(filesTargetOf(File?.Name)?.use ?? ""),
    ),
  );
  if (writers.length === 0) return;
  const filters = filterQuery([], {
    service: writers.map(({ ID }) => ID),
    "desired-state": ["running"],
  });
  const tasks = await patiently(session, () => session.client.tasks.list({ filters }));
  for (const { ID, Spec } of writers) {
    const own = tasks.filter(({ ServiceID }) => ServiceID === ID);
    const paths = [...new Set(own.flatMap(({ Status }) => Status.ConflictingFiles ?? []))];
    if (paths.length === 0) continue;
    session.warn(
      `service ${Spec.Name} keeps ${paths.join(", ")} as it was written in the cluster, so the project's change is not in effect; to replace it and keep a copy, add \`${overwriteLabel}: ${paths.join()}\` to the service's labels`,
    );
  }
}
