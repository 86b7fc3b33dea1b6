import { composeServiceLabel } from "../../../../../../src/api/syntax/compose-labels.ts";
import {
  managedLabel,
  managedVolumeName,
} from "../../../../../../src/api/syntax/managed-volume.ts";
import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import type { KeptVolumeInput } from "../../../../../../src/gen/skep/KeptVolume.ts";
import type { MountInput } from "../../../../../../src/gen/skep/Mount.ts";
import type { TaskInput } from "../../../../../../src/gen/skep/Task.ts";
import { withManagedMounts } from "../../../../../../src/platform/storage/worker/managed/managed-mounts.ts";
import type { Copy } from "../../../../../../src/worker/volumes/copies/copy.ts";
import { aTask } from "../../../../../support/fakes/builders.ts";
import { type Parts, partOf, refused, table } from "../../../../../support/tables.ts";

interface Given {
  readonly mount?: MountInput;
  readonly copy?: Parts<Copy>;
  readonly kept?: KeptVolumeInput;
  readonly task?: TaskInput;
}

const labels = { [stackLabel]: "shop" };
const keptName = managedVolumeName("shop", "db", "/data");
const written = { state: "COPY_ACTIVE", labels: { ...labels, [managedLabel]: "/data" } } as const;
const [named, heir] = [{ source: "rows" }, { heir: { name: "rows" } }];
const [filled, unfilled] = [["rows"], ["rows without the image's files"]];

table(
  "at its image's VOLUME, a task",
  ({ mount, copy, kept, task: given }: Given) => {
    const task = aTask({
      serviceAnnotations: { name: "shop_db", labels },
      spec: {
        container: {
          labels: { [composeServiceLabel]: "db" },
          mounts: mount ? [{ type: "VOLUME", target: "/data", ...mount }] : [],
        },
      },
      kept: { volumes: kept ? [{ name: keptName, path: "/data", ...kept }] : [] },
      ...given,
    });
    const activeCopy = (name: string) =>
      copy && name === (copy.name ?? keptName) ? partOf<Copy>({ ...written, ...copy }) : undefined;
    return withManagedMounts(
      task,
      { mounts: task.spec?.container?.mounts ?? [], imageVolumes: ["/data"] },
      { activeCopy },
    ).map(({ source, volume }) =>
      volume?.noCopy ? `${source} without the image's files` : source,
    );
  },
  {
    "gets a kept volume": [{}, [keptName]],
    "gets it beside other mounts": [{ mount: { ...named, target: "/other" } }, ["rows", keptName]],
    "gets it for an anonymous one": [{ mount: {} }, [keptName]],
    "gets none outside a project": [{ task: { serviceAnnotations: {} } }, []],
    "never gets that of another stack": [
      { copy: { labels: { [stackLabel]: "blog" } } },
      refused(/belongs to another stack/),
    ],
    "gets the heir of its data": [{ kept: heir }, filled],
    "gets it in place of the kept name": [{ kept: heir, mount: { source: keptName } }, filled],
    "gets it in place of no other name": [{ kept: heir, mount: { source: "own" } }, ["own"]],
    "prefers a kept volume that still exists": [{ kept: heir, copy: {} }, [keptName]],
    "unless the heir has taken its place": [{ kept: { ...heir, name: "rows" }, copy: {} }, filled],
    "gets no heir of another path": [{ kept: { ...heir, path: "/other" } }, [keptName]],
    "gets no heir of a source": [{ kept: { ...heir, isSource: true } }, [keptName]],
    "fills a new mount from the image": [{ mount: named }, filled],
    "leaves it empty for kept data": [{ mount: named, copy: {} }, unfilled],
    "does so for recorded data without labels": [
      { mount: named, copy: { labels: {} }, kept: {} },
      unfilled,
    ],
    "does so for the data of another service": [
      { mount: named, copy: { name: "other" }, kept: { name: "other", isSource: true } },
      unfilled,
    ],
    "takes no other volume for a source": [
      { mount: named, copy: { name: "other" }, kept: { name: "other" } },
      filled,
    ],
    "takes no untouched copy": [{ mount: named, copy: { isUntouched: true } }, filled],
    "takes no device": [{ mount: named, copy: { state: "COPY_EXTERNAL" } }, filled],
    "takes no namesake": [{ mount: named, copy: { labels }, kept: { path: "/other" } }, filled],
    "takes no data of another stack": [
      { mount: named, copy: { labels: { [managedLabel]: "/data" } }, kept: { name: "other" } },
      filled,
    ],
    "leaves a bind mount as it is": [
      { mount: { type: "BIND", source: "/srv" }, copy: {} },
      ["/srv"],
    ],
  },
);
