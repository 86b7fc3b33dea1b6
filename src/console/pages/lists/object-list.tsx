import type { ComponentChildren } from "preact";
import type { ServiceJson } from "../../../api/wire/service.ts";
import { api } from "../api/daemon.ts";
import { ConfirmButton } from "../components/dialog.tsx";
import { useFilter } from "../components/filter.tsx";
import { LoadError } from "../components/load-error.tsx";
import { Empty, Page } from "../components/page.tsx";
import { Problems } from "../components/problems.tsx";
import { type Columns, TableCard } from "../components/table.tsx";
import { Age, none } from "../components/values.tsx";
import { href } from "../navigation/location.ts";
import { useCluster } from "../state/live.ts";
import { sortedByName } from "../state/sort.ts";
import { usePolled } from "../state/use-polled.ts";

/** What uses objects besides services. */
export interface OtherUsers {
  readonly usersOf: (name: string) => readonly User[];
  /** Says which of them are not known. */
  readonly notes: ComponentChildren;
}

interface User {
  readonly text: string;
  readonly link: string;
}

interface Props<T> {
  readonly kind: "network" | "secret" | "config";
  readonly title: string;
  readonly subtitle: string;
  readonly problemKinds?: readonly string[];
  readonly list: () => Promise<T[]>;
  readonly identify: (object: T) => { id: string; name: string; created: string };
  readonly columns: Columns<T>;
  /** Whether the swarm itself needs the object, so that the page does not offer to remove it. */
  readonly isEssential?: (object: T) => boolean;
  readonly isUsedBy: (service: ServiceJson, id: string, name: string) => boolean | undefined;
  readonly others?: OtherUsers;
  /** The fields for a new object, besides its name. */
  readonly children: ComponentChildren;
  readonly specOf: (fields: FormData) => object;
}

/** A page that lists, creates and removes objects that services refer to. */
export function ObjectList<T>(props: Props<T>) {
  const { kind, title, identify } = props;
  const { services } = useCluster();
  const polled = usePolled(props.list, []);
  const { value, reload } = polled;
  const filter = useFilter(`Filter ${kind}s`);
  const nameOf = (object: T): string => identify(object).name;
  const idOf = (object: T): string => identify(object).id;
  const rows = sortedByName(value ?? [], nameOf).filter((object) => filter.matches(nameOf(object)));
  const create = async (fields: FormData): Promise<void> => {
    await api[`${kind}s`].create({ Name: String(fields.get("name")), ...props.specOf(fields) });
    reload();
  };
  const columns: Columns<T> = {
    Name: nameOf,
    ...props.columns,
    "Used by": (object) => {
      const users = [...services.values()]
        .filter((service) => props.isUsedBy(service, idOf(object), nameOf(object)))
        .map(({ ID, Spec }) => ({ text: Spec.Name, link: href("services", ID) }));
      return userLinks([...users, ...(props.others?.usersOf(nameOf(object)) ?? [])]);
    },
    Created: (object) => <Age time={identify(object).created} />,
    Actions: (object) =>
      !props.isEssential?.(object) && (
        <ConfirmButton
          label="Remove"
          needs={[`${kind}.remove`, idOf(object)]}
          title={`Remove the ${kind} ${nameOf(object)}?`}
          danger
          action={() => api[`${kind}s`].remove(idOf(object)).then(reload)}
        >
          <p>This cannot be undone. It is refused while the {kind} is in use.</p>
        </ConfirmButton>
      ),
  };
  const actions = (
    <>
      {filter.field}
      <ConfirmButton
        label="Create"
        needs={[`${kind}.create`]}
        title={`Create a ${kind}`}
        action={create}
      >
        <label class="field">
          Name
          <input name="name" required autocomplete="off" autocapitalize="off" />
        </label>
        {props.children}
      </ConfirmButton>
    </>
  );
  return (
    <Page title={title} subtitle={props.subtitle} actions={actions}>
      <Problems matches={({ Kind }) => props.problemKinds?.includes(Kind) ?? false} />
      <LoadError of={polled} />
      {props.others?.notes}
      <TableCard label={title} rows={rows} keyOf={idOf} columns={columns} />
      {value && rows.length === 0 && (
        <Empty>
          {filter.active ? `No ${kind} matches the filter.` : `There are no ${kind}s yet.`}
        </Empty>
      )}
    </Page>
  );
}

function userLinks(users: readonly User[]) {
  if (users.length === 0) return none;
  return (
    <span class="row">
      {users.map(({ text, link }) => (
        <a key={text} href={link}>
          {text}
        </a>
      ))}
    </span>
  );
}
