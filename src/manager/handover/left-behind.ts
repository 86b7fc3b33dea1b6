import { describeStorage, overlapsAny } from "../../api/syntax/storage-path.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { StoreView } from "../../store/store-view.ts";
import { type Edit, nameOf, targetOf, type Use, usesOf } from "./edit.ts";

/** Pure: names the data that services no longer find after an edit, and how to keep it. */
export function leftBehindWarnings(view: StoreView, edit: Edit): string[] {
  const [before, after] = [usesOf(edit.before), usesOf(edit.after)];
  const [had, has] = [before.map(({ path }) => path), after.map(({ path }) => path)];
  const fresh = after.filter(({ path }) => !overlapsAny(path, had));
  const ofMounts = before.flatMap((old) => {
    const spec = edit.after.find((one) => nameOf(one) === nameOf(old.spec));
    const isAtTarget = ({ mount }: Use) => targetOf(mount) === targetOf(old.mount);
    const next = after.find((use) => use.spec === spec && isAtTarget(use));
    if (next !== undefined) return next.path === old.path ? [] : replaced(view, old.path, next);
    if (spec && isHeirAt(view, old)) return [];
    if (overlapsAny(old.path, has) || isRead(edit.after, old)) return [];
    // The service may have got another name, or the mount another path, in the same edit.
    const successor = fresh.find((use) =>
      spec ? use.spec === spec : isAtTarget(use) || isNew(edit, use),
    );
    if (successor !== undefined) return replaced(view, old.path, successor);
    if (spec === undefined || !edit.isWhole || old.mount.type !== "VOLUME") return [];
    return `service ${nameOf(spec)} no longer has ${describeStorage(old.path)} at ${old.mount.target}: ${wayBack(view, old.path)}`;
  });
  return [
    ...ofMounts,
    ...fresh.flatMap((use) => (isNew(edit, use) ? ofFormerLife(view, use, has) : [])),
  ];
}

// Volumes remember their users by name, also after `stack rm`.
function ofFormerLife(view: StoreView, use: Use, mounted: readonly string[]): string[] {
  const [name = ""] = use.path.split("/");
  const volumes = [...view.all("volume")];
  if (name === "" || volumes.some((one) => overlapsAny(one.name, [name]))) return [];
  return volumes
    .filter((one) => one.home !== null && !overlapsAny(one.name, mounted))
    .filter(({ users }) => users.some((one) => one.hasUsed && one.service === nameOf(use.spec)))
    .map((one) => replaced(view, one.name, use));
}

// A volume that has taken over the data of a VOLUME stays at that path without its mount.
function isHeirAt(view: StoreView, { mount }: Use): boolean {
  const inherited = view.get("volume", mount.source)?.kept?.volumes ?? [];
  return inherited.some(
    ({ name, path }) => path === targetOf(mount) && !view.get("volume", name)?.home,
  );
}

function isNew({ before }: Edit, { spec }: Use): boolean {
  return !before.some((one) => nameOf(one) === nameOf(spec));
}

function isRead(specs: readonly ServiceSpec[], { mount }: Use): boolean {
  const mounts = specs.flatMap(({ task }) => task?.container?.mounts ?? []);
  return mounts.some(({ source, readOnly }) => readOnly && source === mount.source);
}

function replaced(view: StoreView, old: string, { spec, path, mount }: Use): string {
  return `service ${nameOf(spec)} gets ${describeStorage(path)} at ${mount.target} instead of ${describeStorage(old)}: ${wayBack(view, old)}`;
}

function wayBack(view: StoreView, path: string): string {
  const [name = ""] = path.split("/");
  const host = view.get("volume", name)?.home?.hostname;
  const byName = name === path ? `, or give the volume \`name: ${name}\` in the compose file` : "";
  return `the data is left behind in ${path}${host ? ` on node ${host}` : ""}; to keep using it, mount it as before${byName}`;
}
