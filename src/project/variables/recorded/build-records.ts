import { createHash } from "node:crypto";
import { secretsVersionArgument } from "../../../api/syntax/variables/build-secrets.ts";
import type { BuildRecordsJson, ValuesJson } from "../../../api/wire/variables.ts";
import { byText } from "../../../base/lists.ts";
import type { StackModel } from "../../schema/stack-model.ts";
import { differingNames } from "../changed-inputs.ts";
import type { LoadedCheckout } from "../loaded-checkout.ts";
import { isDeployed, storedNames } from "../stored-files.ts";
import type { InputGroups } from "./input-groups.ts";
import { withStoredValues } from "./input-groups.ts";
import { pendingVariables } from "./pending.ts";
import { buildPart, hasComposeFiles, replay, secretVariables } from "./replay.ts";

/** The project as this deploy has read it, with the inputs (files and variables) recorded by earlier deploys. */
export interface Redeploy {
  readonly reading: LoadedCheckout;
  /**
   * The current release's services, grouped by their inputs, with the group of the last deploy first. Before the first
   * release, there is one empty group.
   */
  readonly groups: InputGroups;
}

/**
 * The version of each build secret, by variable. Only `skep env` changes a version: a token from the shell or a
 * git-ignored file differs between checkouts, and must not trigger a rebuild.
 */
export function secretVersions({ reading, groups }: Redeploy): ValuesJson {
  const { model, inputs, context, variables, store } = reading;
  const versions = { ...groups[0].inputs.Builds?.SecretVersions };
  const names = [
    ...new Set(model.services.flatMap((service) => secretVariables(model, service))),
  ].filter((name) => !Object.hasOwn(inputs.Shell, name));
  const stored = storedNames(store.before).filter((name) => !isDeployed(store.before, name));
  if (names.length === 0) return versions;
  for (const { inputs: previous } of groups) {
    const current = withStoredValues(context.stack, previous, store.before);
    const differing = differingNames(previous, current);
    // Compare the expanded values too, because `.env` may compose the secret from other variables.
    const shouldReplay = differing.length > 0 && hasComposeFiles(previous);
    const before = shouldReplay ? replay(previous, context).variables : undefined;
    const after = shouldReplay ? replay(current, context).variables : undefined;
    const movedFromShellToStore = (name: string) =>
      stored.includes(name) && Object.hasOwn(previous.Shell, name);
    const hasChanged = (name: string) =>
      differing.includes(name) || before?.(name) !== after?.(name) || movedFromShellToStore(name);
    for (const name of names.filter(hasChanged))
      versions[name] = shortDigest(`${context.stack} ${variables(name)}`);
  }
  return versions;
}

/** Adds the secret versions to each build's cache key, as a build argument. */
export function withSecretVersions(model: StackModel, versions: ValuesJson): StackModel {
  const services = model.services.map((service) => {
    const { build } = service;
    const version = secretVariables(model, service)
      .flatMap((name) => versions[name] ?? [])
      .join(".");
    if (version === "") return service;
    const args = { ...build?.args, [secretsVersionArgument]: version };
    return { ...service, build: { ...build, args } };
  });
  return { ...model, services };
}

/** Which services a deploy builds. Service names include the stack prefix. */
export interface BuildOutcome {
  readonly secretVersions: ValuesJson;
  /** The deployed services that keep their image because of `--no-build`. */
  readonly skippedServices: readonly string[];
  /** All other deployed services, each with the names that `--build-arg` has set for it. */
  readonly buildArgsByService: ReadonlyMap<string, readonly string[]>;
}

/**
 * The build records for the new release, or undefined if they would be empty. A service's record has the names from
 * `--build-arg` (`Arguments`), and the changed variables that its image has not been built with yet (`Pending`).
 */
export function buildRecords(
  { reading, groups }: Redeploy,
  outcome: BuildOutcome,
): BuildRecordsJson | undefined {
  const { secretVersions: SecretVersions, skippedServices, buildArgsByService } = outcome;
  const previous = new Map(
    groups[0].inputs.Builds?.Services.map((record) => [record.Name, record]),
  );
  const pending =
    skippedServices.length > 0
      ? [...pendingVariables(groups, reading.inputs, reading.context, buildPart)]
      : [];
  const names = new Set([
    ...groups.flatMap(({ services }) => services),
    ...buildArgsByService.keys(),
  ]);
  const Services = [...names].sort(byText).flatMap((Name) => {
    const record = buildArgsByService.has(Name) ? undefined : previous.get(Name);
    const Arguments = buildArgsByService.get(Name) ?? record?.Arguments ?? [];
    const Pending = skippedServices.includes(Name)
      ? pending.flatMap(([name, services]) => (services.includes(Name) ? name : []))
      : (record?.Pending ?? []);
    return Arguments.length + Pending.length > 0 ? { Name, Arguments, Pending } : [];
  });
  return Services.length + Object.keys(SecretVersions).length > 0
    ? { SecretVersions, Services }
    : undefined;
}

function shortDigest(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 8);
}
