import { basename } from "node:path";
import type { InputsJson, StackValuesJson } from "../../../../src/api/wire/variables.ts";
import { byText } from "../../../../src/base/lists.ts";
import type { SimLeader } from "../../data/manager.ts";
import { stack } from "./project.ts";

const idPattern = /\b[a-z\d]{25}\b/g;
const timePattern = /\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:[\d.]+)?Z?/g;
/** A release from the console does not come from a checkout. */
const noCheckout = { GitCommit: undefined, Place: undefined, Files: undefined };

/** Everything that an operation may change, by name, and without ids and times. */
export async function observeCluster(leader: SimLeader): Promise<unknown> {
  const view = leader.store.view();
  const services = await leader.services.list();
  const releases = (await leader.releases.list(stack)).map(({ Number: number }) =>
    leader.releases.inspect(stack, String(number)),
  );
  const tasks = [...view.all("task")]
    .filter(({ status }) => status?.state === "RUNNING" || status?.state === "COMPLETE")
    .map(({ serviceAnnotations, spec, status }) =>
      [serviceAnnotations?.name, spec?.container?.image, status?.state].join(" "),
    );
  const files = [...view.all("secret"), ...view.all("config")].map(
    ({ spec }) => `${spec?.annotations?.name}=${Buffer.from(spec?.data ?? [])}`,
  );
  const cluster = {
    services: byName(
      services.map(({ Spec, PreviousSpec, UpdateStatus }) => [
        Spec.Name,
        { Spec, PreviousSpec, update: UpdateStatus?.State },
      ]),
    ),
    tasks: tasks.sort(byText),
    releases: byName(
      (await Promise.all(releases)).map((one) => [String(one.Number), { ...one, ...noCheckout }]),
    ),
    variables: await leader.get(`/stacks/${stack}/variables`),
    values: comparableValues(await leader.get(`/stacks/${stack}/variables/values`)),
    files: files.sort(byText),
    networks: byName([...view.all("network")].map(({ spec }) => [spec?.annotations?.name, spec])),
    nodes: byName([...view.all("node")].map(({ id, spec }) => [id, spec])),
    volumes: byName([...view.all("volume")].map(({ id, home }) => [id, home?.hostname])),
  };
  return JSON.parse(normalise(leader, JSON.stringify(cluster)));
}

/** Replaces times, and gives each id the name of its object if that still exists. */
export function normalise(leader: SimLeader, text: string): string {
  const view = leader.store.view();
  const nameOf = (id: string) =>
    view.get("service", id) ??
    view.get("network", id) ??
    view.get("secret", id) ??
    view.get("config", id);
  return text
    .replace(idPattern, (id) => `id:${nameOf(id)?.spec?.annotations?.name ?? ""}`)
    .replace(timePattern, "TIME");
}

// The revision is a digest of ids.
function comparableValues({ Revision: _, Inputs, FailedInputs, ...rest }: StackValuesJson): object {
  return { ...rest, Inputs: withoutCheckout(Inputs), FailedInputs: withoutCheckout(FailedInputs) };
}

function withoutCheckout(inputs: InputsJson | undefined): object | undefined {
  if (inputs === undefined) return undefined;
  const Files = inputs.Files.filter(({ Kind, Text }) => Kind !== "unedited" && Text !== "").map(
    ({ Kind, Path, Text }) => ({ Kind, Path: basename(Path), Text }),
  );
  return { ...inputs, Folder: undefined, Files, Shell: { ...inputs.Shell, PWD: undefined } };
}

function byName(entries: readonly (readonly [string | undefined, unknown])[]): object {
  return Object.fromEntries(entries);
}
