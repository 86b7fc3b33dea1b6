import { filesTargetOf } from "../../api/syntax/project-files/marks.ts";
import { imageLabel, stackLabel } from "../../api/syntax/stack-label.ts";
import type { ContainerSpec } from "../../gen/skep/ContainerSpec.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { ValuesView } from "./kept-inputs.ts";
import { type KeptValues, keptText } from "./kept-text.ts";

type Running = ServiceSpec | null | undefined;

export interface Kept {
  readonly spec: ServiceSpec;
  /** The secrets or variables for which the spec differs from the earlier one. */
  readonly names: string[];
}

/**
 * Gives an earlier spec the versions of its secrets that are in use: those of the `running` spec, or else the current
 * ones. The secrets that carry a project's files are code, and go back.
 */
export function withTodaysSecrets(view: ValuesView, earlier: ServiceSpec, running: Running): Kept {
  const names: string[] = [];
  const spec = withContainer(earlier, (container) => ({
    secrets: container.secrets.map((reference) => {
      const { secretId, secretName, file } = reference;
      const current = view.byName("secret", secretName)?.id;
      // A reference without an id is to a version that its release brings.
      if (filesTargetOf(file?.name) || current === undefined || [current, ""].includes(secretId))
        return reference;
      const used = running?.task?.container?.secrets.find(
        (other) => other.secretName === secretName && view.get("secret", other.secretId),
      );
      const id = used?.secretId ?? current;
      if (id !== secretId) names.push(secretName);
      return { ...reference, secretId: id };
    }),
  }));
  return { spec: names.length > 0 ? spec : earlier, names };
}

/**
 * Puts today's values into the environment, commands, labels and log options of an earlier spec. A text that the
 * `running` spec has too changes only if `appliesPending` is set.
 */
export function withTodaysValues(
  earlier: ServiceSpec,
  running: Running,
  values: KeptValues,
  appliesPending = false,
): Kept {
  const names: string[] = [];
  const keep = (key: string, text: string, current: string | undefined) => {
    if (key === imageLabel || key === stackLabel || (text === current && !appliesPending))
      return text;
    const kept = keptText({ key, text, running: current }, values);
    names.push(...kept.names);
    return kept.text;
  };
  const inList = (list: string[], current: string[] = []) =>
    list.map((text, at) =>
      keep("", text, current.length === list.length ? current[at] : undefined),
    );
  const inMap = (map: Record<string, string>, current: Record<string, string> = {}) => {
    const texts = new Map(Object.entries(current));
    return Object.fromEntries(
      Object.entries(map).map(([key, text]) => [key, keep(key, text, texts.get(key))]),
    );
  };
  const now = running?.task?.container;
  const variables = environmentOf(running);
  const { annotations, task, ...rest } = withContainer(earlier, (container) => ({
    env: container.env.map((entry) => {
      const [key, text] = splitEntry(entry);
      return text === undefined ? entry : `${key}=${keep(key, text, variables.get(key))}`;
    }),
    command: inList(container.command, now?.command),
    args: inList(container.args, now?.args),
    hostname: keep("hostname", container.hostname, now?.hostname),
    user: keep("user", container.user, now?.user),
    dir: keep("working_dir", container.dir, now?.dir),
    hosts: inList(container.hosts, now?.hosts),
    labels: inMap(container.labels, now?.labels),
    healthcheck: container.healthcheck && {
      ...container.healthcheck,
      test: inList(container.healthcheck.test, now?.healthcheck?.test),
    },
  }));
  const logDriver = task?.logDriver && {
    ...task.logDriver,
    options: inMap(task.logDriver.options, running?.task?.logDriver?.options),
  };
  const spec = {
    ...rest,
    annotations: annotations && {
      ...annotations,
      labels: inMap(annotations.labels, running?.annotations?.labels),
    },
    task: task && { ...task, logDriver: logDriver ?? null },
  };
  return { spec: names.length > 0 ? spec : earlier, names };
}

/** The variables that were removed from the store, and that `spec` has in its environment, unlike the running one. */
export function returningNames(spec: ServiceSpec, running: Running, values: KeptValues): string[] {
  const current = environmentOf(running);
  return [...environmentOf(spec)].flatMap(([key, text]) =>
    text === current.get(key) ? [] : removedIn(key, text, values),
  );
}

/** The spec without the environment variables that come from removed ones, for a comparison of everything else. */
export function withoutRemoved(spec: ServiceSpec, values: KeptValues): ServiceSpec {
  return withContainer(spec, ({ env }) => ({
    env: env.filter((entry) => removedIn(splitEntry(entry)[0], undefined, values).length === 0),
  }));
}

export function withContainer(
  spec: ServiceSpec,
  change: (container: ContainerSpec) => Partial<ContainerSpec>,
): ServiceSpec {
  const { task } = spec;
  if (!task?.container) return spec;
  const container = { ...task.container, ...change(task.container) };
  return { ...spec, task: { ...task, container } };
}

function removedIn(key: string, text: string | undefined, values: KeptValues): string[] {
  return values.changes.flatMap(({ name, earlier = "", value }) => {
    const isUsed = key === name || values.refersTo(name, key);
    return value === undefined && isUsed && (text?.includes(earlier) ?? true) ? name : [];
  });
}

function environmentOf(spec: Running): Map<string, string | undefined> {
  return new Map(spec?.task?.container?.env.map(splitEntry));
}

function splitEntry(entry: string): [string, string | undefined] {
  const at = entry.indexOf("=");
  return at < 0 ? [entry, undefined] : [entry.slice(0, at), entry.slice(at + 1)];
}
