import type { ServiceJson } from "../../api/wire/service.ts";
import { Empty, Page } from "../components/page.tsx";
import { Status } from "../components/status.tsx";
import { Table } from "../components/table.tsx";
import { href } from "../shell/location.ts";
import { serviceHealth } from "../state/health.ts";
import { useCluster } from "../state/live.ts";

/** Stands for a new stack in addresses. No stack can have this name. */
export const newStack = "_new";

export function stackOf({ Spec }: ServiceJson): string | undefined {
  return Spec.Labels["com.docker.stack.namespace"];
}

/** The services of a stack, sorted by name. */
export function useStackServices(name: string): ServiceJson[] {
  return [...useCluster().services.values()]
    .filter((service) => stackOf(service) === name)
    .sort((a, b) => a.Spec.Name.localeCompare(b.Spec.Name));
}

export function StackList() {
  const names = new Set(
    [...useCluster().services.values()].flatMap((service) => stackOf(service) ?? []),
  );
  return (
    <Page
      title="Stacks"
      actions={
        <a class="button primary" href={href("stacks", newStack)}>
          New stack
        </a>
      }
    >
      {names.size === 0 ? (
        <Empty>
          There are no stacks yet. A stack is a group of services from one compose file.
        </Empty>
      ) : (
        <div class="card">
          <Table
            label="Stacks"
            rows={[...names].sort((a, b) => a.localeCompare(b))}
            keyOf={String}
            columns={{
              Name: (name) => <a href={href("stacks", name)}>{name}</a>,
              Services: (name) => <StackServices name={name} />,
            }}
          />
        </div>
      )}
    </Page>
  );
}

/** Links to the services of a stack, with their health. */
export function StackServices({ name }: { readonly name: string }) {
  const { tasks } = useCluster();
  return (
    <div class="row">
      {useStackServices(name).map((service) => (
        <span key={service.ID} class="tag row">
          <a href={href("services", service.ID)}>{service.Spec.Name}</a>
          <Status {...serviceHealth(service, tasks)} />
        </span>
      ))}
    </div>
  );
}
