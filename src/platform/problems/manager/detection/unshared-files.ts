import { asideOriginIn } from "../../../../api/syntax/managed-volume.ts";
import { divergedLabel } from "../../../../api/syntax/project-files/marks.ts";
import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import { lastOfEach } from "../../../../base/lists.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { sharedFileNamesOf } from "../../../../model/mounts/file-volumes.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { inventoryOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { fileObstaclesOf, privateSplitOf } from "../../../storage/model/file-obstacles.ts";
import { problemOf, serviceSubject } from "./problem.ts";

/** Reports a service whose tasks do not all have the same project file. No deploy can foresee the file's first write. */
export function unsharedFileProblems(view: StoreView, service: Service): Problem[] {
  const reason = service.pendingDelete
    ? undefined
    : (privateSplitOf(view, service) ?? sharedSplitOf(view, service));
  if (reason === undefined) return [];
  const subject = serviceSubject(service);
  const text = `service ${subject.name} does not see all writes to ${reason.path}: ${reason.text}`;
  return [problemOf(subject, "volume", text, "unshared-file")];
}

function sharedSplitOf(view: StoreView, service: Service) {
  if (sharedFileNamesOf(service.spec).length === 0) return undefined;
  const specs = [...view.all("service")].flatMap(({ spec, pendingDelete }) =>
    spec && !pendingDelete && stackOfSpec(spec) === stackOfSpec(service.spec) ? spec : [],
  );
  const obstacle = fileObstaclesOf(view, specs).find(
    ({ mount }) => mount.service === nameOf(service),
  );
  return obstacle && { path: obstacle.mount.path, text: obstacle.text };
}

/** Reports writes that were set aside because an old and a new task had different versions of a project file. */
export function divergedFileProblems(view: StoreView): Problem[] {
  const copies = [...view.all("node")]
    .flatMap((node) => inventoryOf(node)?.copies ?? [])
    .filter(({ labels }) => divergedLabel in labels);
  return lastOfEach(copies, ({ name }) => name).map(({ name, labels }) => {
    const subject = { object: "volume", objectId: name, name, stack: labels[stackLabel] ?? "" };
    const text = `tasks wrote to two versions of ${labels[divergedLabel]} in volume ${asideOriginIn(labels)}, and the one that is not in use is in volume ${name}; copy what you need with "skep volume cp ${name}:/ FOLDER"; then run "skep volume rm --cluster ${name}"`;
    return problemOf(subject, "volume", text, "diverged-file");
  });
}
