import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { type FileTable, withFileIds } from "../../../../manager/common/file-references.ts";
import { isReleaseInProgress } from "../../../../model/releases.ts";
import type { Transaction } from "../../../../store/store-view.ts";

/**
 * Gives the releases in progress the version `id` of a secret or config that somebody has just updated, so that neither
 * their remaining steps nor their undo bring back another. The services that `skips` names keep their version.
 */
export function passToReleases(
  tx: Transaction,
  { table, name, id }: { readonly table: FileTable; readonly name: string; readonly id: string },
  skips: (serviceId: string) => boolean,
): void {
  const isNamed = (other: string) => other.toLowerCase() === name.toLowerCase();
  for (const release of [...tx.all("release")].filter(isReleaseInProgress)) {
    let isChanged = false;
    const rotated = (spec: ServiceSpec | null) =>
      spec &&
      withFileIds(spec, table, ([usedId, usedName]) => {
        isChanged ||= isNamed(usedName);
        return isNamed(usedName) ? id : usedId;
      });
    const steps = release.steps.map((step) =>
      skips(step.serviceId)
        ? step
        : { ...step, spec: rotated(step.spec), before: rotated(step.before) },
    );
    const files = release.files.map((file) => {
      if (file.table !== table || !isNamed(file.name)) return file;
      isChanged = true;
      return { ...file, id, beforeId: "" };
    });
    if (isChanged) tx.update("release", { ...release, steps, files });
  }
}
