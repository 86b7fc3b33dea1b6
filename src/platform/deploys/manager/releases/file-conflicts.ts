import {
  filesTargetOf,
  overwriteLabel,
  preserveLabel,
  preserves,
} from "../../../../api/syntax/project-files/marks.ts";
import { isWithin } from "../../../../api/syntax/storage-path.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { Task } from "../../../../gen/skep/Task.ts";

/**
 * Fails a step whose edit of a project file was not applied, because a task had changed that file too. Only the node
 * can tell, so this looks at the reports of the step's `tasks`. A mount whose files the step leaves unchanged does not
 * count.
 */
export function conflictFailure(
  { name, spec, before }: ReleaseStep,
  tasks: readonly Task[],
): { readonly message: string; readonly taskId: string } | undefined {
  const { secrets = [], labels } = spec?.task?.container ?? {};
  const earlierIds = before?.task?.container?.secrets.map(({ secretId }) => secretId) ?? [];
  const edited = secrets.filter(({ secretId }) => !earlierIds.includes(secretId));
  const isEditedAt = (task: Task, path: string) =>
    edited.some(({ secretId, file }) => {
      const target = filesTargetOf(file?.name);
      const hasEdit = task.spec?.container?.secrets.some((own) => own.secretId === secretId);
      return target !== undefined && hasEdit && isWithin(path, target.path);
    });
  const conflicts = tasks.flatMap((task) =>
    (task.status?.container?.conflicts?.split(",") ?? []).filter(
      (path) => isEditedAt(task, path) && !preserves(labels, path),
    ),
  );
  if (conflicts.length === 0) return undefined;
  const paths = [...new Set(conflicts)].join();
  return {
    message: `service ${name}: both the project and a task have changed ${paths}; to replace the task's version and keep a copy, add \`${overwriteLabel}: ${paths}\` to the labels of each service that mounts it; or keep the task's version with \`${preserveLabel}: ${paths}\``,
    // The task runs well, so its log would explain nothing.
    taskId: "",
  };
}
