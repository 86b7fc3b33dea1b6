import type { Labels } from "../../../api/syntax/service-labels.ts";
import { stackLabel } from "../../../api/syntax/stack-label.ts";
import type { ServiceJson } from "../../../api/wire/service.ts";
import { api } from "../api/daemon.ts";
import { Allowed } from "../components/allowed.tsx";
import { LoadError } from "../components/load-error.tsx";
import { Empty, Page } from "../components/page.tsx";
import { Problems } from "../components/problems.tsx";
import { Status } from "../components/status.tsx";
import { TableCard } from "../components/table.tsx";
import { href } from "../navigation/location.ts";
import { useCluster } from "../state/live.ts";
import { usePolled } from "../state/use-polled.ts";
import { useServiceHealth } from "../state/use-problems.ts";

/** The URL segment of the "New stack" page. Not a valid stack name, so it cannot collide with one. */
export const newStack = "_new";

export function stackOf({ Spec }: { readonly Spec: { readonly Labels: Labels } }) {
  return Spec.Labels[stackLabel];
}

/** The services of a stack, sorted by name. */
export function useStackServices(name: string): ServiceJson[] {
  return [...useCluster().services.values()]
    .filter((service) => stackOf(service) === name)
    .sort((a, b) => a.Spec.Name.localeCompare(b.Spec.Name));
}

export function StackList() {
  // A stack whose first deploy has failed may have a release and no services.
  const releases = usePolled(api.releases.listAll, [], 10_000);
  const names = new Set([
    ...[...useCluster().services.values()].flatMap((service) => stackOf(service) ?? []),
    ...(releases.value ?? []).map(({ Stack }) => Stack),
  ]);
  return (
    <Page
      title="Stacks"
      actions={
        <Allowed to={["stack.create"]}>
          <a class="button primary" href={href("stacks", newStack)}>
            New stack
          </a>
        </Allowed>
      }
    >
      <Problems matches={({ Stack }) => Stack !== ""} />
      <LoadError of={releases} what="The releases" />
      {releases.value && names.size === 0 && (
        <Empty>
          There are no stacks yet. A stack is a group of services from one compose file.
        </Empty>
      )}
      <TableCard
        label="Stacks"
        rows={[...names].sort((a, b) => a.localeCompare(b))}
        keyOf={String}
        columns={{
          Name: (name) => <a href={href("stacks", name)}>{name}</a>,
          Services: (name) => <StackServices name={name} />,
        }}
      />
    </Page>
  );
}

/** Links to the services of a stack, with their health. */
export function StackServices({ name }: { readonly name: string }) {
  const healthOf = useServiceHealth();
  const services = useStackServices(name);
  return (
    <div class="row">
      {services.length === 0 && <span class="muted">none</span>}
      {services.map((service) => (
        <span key={service.ID} class="tag row">
          <a href={href("services", service.ID)}>{service.Spec.Name}</a>
          <Status {...healthOf(service)} />
        </span>
      ))}
    </div>
  );
}
