import type { ServiceJson } from "../../../api/wire/service.ts";
import { api } from "../api/daemon.ts";
import { LoadError } from "../components/load-error.tsx";
import { Card } from "../components/page.tsx";
import { useFirstRows } from "../components/show-more.tsx";
import { Age, Tags } from "../components/values.tsx";
import { usePolled } from "../state/use-polled.ts";

interface Props {
  readonly stack: string;
  readonly services: readonly ServiceJson[];
}

/**
 * Lists the stack's stored variables (`skep env ls`) and each service's environment. Shows names only, never values.
 */
export function Variables({ stack, services }: Props) {
  const polled = usePolled(api.variables.list, [stack], 10_000);
  const { rows, more } = useFirstRows(polled.value ?? [], 8);
  return (
    <Card title="Variables">
      <LoadError of={polled} />
      {rows.map(({ Name, User, UpdatedAt }) => (
        <p key={Name} class="heading stored-variable">
          <code>{Name}</code>{" "}
          <span class="hint">
            <Age time={UpdatedAt} />
            {User && ` by ${User}`}
          </span>
        </p>
      ))}
      {more}
      {polled.value?.length === 0 && (
        <p class="muted">
          None are stored with <code>skep env</code>.
        </p>
      )}
      {services.map(({ ID, Spec }) => {
        const names = Spec.TaskTemplate.ContainerSpec?.Env?.map((text) => text.replace(/=.*/s, ""));
        if (!names?.length) return null;
        return (
          <details key={ID}>
            <summary class="muted">
              {names.length} in the environment of {Spec.Name}
            </summary>
            <Tags texts={names} />
          </details>
        );
      })}
    </Card>
  );
}
