import type { Annotations } from "../../../../gen/skep/Annotations.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { tryResolve } from "../../../../manager/common/resolve.ts";
import { nameOf, specName } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { routesOf } from "../../../../model/routes/service-routes.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { ownerOf } from "../../../storage/manager/volumes/owner.ts";
import type { EntrySubject } from "../../model/entry.ts";
import type { Target, TargetKind } from "../../model/journal-api.ts";

/** The stack and service that a journal entry is filed under. */
export function aboutService(spec: { annotations: Annotations | null } | null): EntrySubject {
  return { stack: stackOfSpec(spec), services: [specName(spec)] };
}

export function aboutVolume(view: StoreView, volume: Volume): EntrySubject {
  const services = [...new Set(volume.users.map(({ service }) => service))];
  return { stack: ownerOf(view, volume), services, volume: volume.name };
}

export function hostOf(view: StoreView, nodeId: string): string {
  const node = view.get("node", nodeId);
  return node ? hostnameOf(node) : nodeId;
}

/** Resolves the target of an API request, and the services that it affects. Throws if `ref` is empty or ambiguous. */
export function findTarget(view: StoreView, kind: TargetKind, ref: string): Target | undefined {
  if (kind === "volume") {
    const volume = view.get("volume", ref);
    return volume && { id: ref, name: ref, about: aboutVolume(view, volume) };
  }
  if (kind === "node") {
    const node = tryResolve(view, kind, ref);
    return node && { id: node.id, name: hostnameOf(node), about: { node: hostnameOf(node) } };
  }
  if (kind === "task") {
    const task = tryResolve(view, kind, ref);
    if (task === undefined) return undefined;
    const annotations = task.serviceAnnotations;
    const about = { ...aboutService({ annotations }), node: hostOf(view, task.nodeId) };
    return { id: task.id, name: `${annotations?.name}.${task.slot || about.node}`, about };
  }
  if (kind === "site" || kind === "stack") {
    const specs = [...view.all("service")].flatMap((service) =>
      service.pendingDelete ? [] : [service.spec],
    );
    // For sites, `ref` is a comma-separated list of host names.
    const matching = specs.filter((spec) =>
      kind === "stack"
        ? stackOfSpec(spec) === ref
        : routesOf(spec?.annotations?.labels).some(({ host }) => ref.split(",").includes(host)),
    );
    const stacks = kind === "stack" ? [ref] : [...new Set(matching.map(stackOfSpec))];
    const services = matching.map((spec) => specName(spec));
    return { id: ref, name: ref, about: { stack: stacks.length === 1 ? stacks[0] : "", services } };
  }
  const object = tryResolve(view, kind, ref);
  if (object === undefined) return undefined;
  const [{ id, spec }, name] = [object, nameOf(object)];
  if (kind === "service") return { id, name, about: aboutService(spec) };
  const stack = stackOfSpec(spec);
  return { id, name, about: { stack, services: servicesUsing(view, id, stack) } };
}

// Limited to the object's own stack, so that its deployers do not see the service names of other stacks.
function servicesUsing(view: StoreView, id: string, stack: string): string[] {
  return [...view.all("service")].flatMap(({ spec, pendingDelete }) => {
    const uses =
      spec?.task?.container?.secrets.some(({ secretId }) => secretId === id) ||
      spec?.task?.container?.configs.some(({ configId }) => configId === id) ||
      spec?.task?.networks.some(({ target }) => target === id);
    const isShown = !pendingDelete && (stack === "" || stackOfSpec(spec) === stack);
    return uses && isShown ? [specName(spec)] : [];
  });
}
