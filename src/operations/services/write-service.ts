import { resolveHeader } from "../../api/wire/resolve-header.ts";
import type { ServiceJson, ServiceSpecJson } from "../../api/wire/service.ts";
import { registryAuthHeaders } from "../../client/connection/registry-auth.ts";
import type { RequestExtras } from "../../client/routes/caller.ts";
import type { ChangeGuardFlags } from "../guard/choose-action.ts";
import { guardedWrite, guardShutdown } from "../guard/guarded-writes.ts";
import type { ReviewOptions } from "../guard/review-findings.ts";
import { pinImage } from "../plan/pin-image.ts";
import { type OperationSession, warning } from "../session.ts";
import type { WaitChoice } from "../wait/await-outcome.ts";
import { removeService } from "../wait/unconfirmed-stops.ts";
import { waitForService } from "../wait/wait.ts";
import { requirePortAddresses, withExplicitHostIps } from "./bound-ports.ts";
import type { ServiceSession } from "./service-event.ts";

export interface WriteOptions extends ChangeGuardFlags, WaitChoice {
  /** False leaves the image's tag unresolved. */
  readonly resolveImage?: boolean;
  /** Sends this machine's registry credentials to the nodes. */
  readonly withRegistryAuth?: boolean;
}

export interface UpdateOptions extends WriteOptions {
  /** The update names an image, so its tag is looked up again. */
  readonly setsImage?: boolean;
  /** The update forces new tasks, so a scheduled job runs now. */
  readonly force?: boolean;
  /** A restart leaves it to the service whether it follows its tag. */
  readonly isRestart?: boolean;
  /** The losses that the update explicitly asks for. */
  readonly review?: ReviewOptions;
}

/** Creates a service, and waits until it has converged. */
export async function createService(
  session: ServiceSession,
  spec: ServiceSpecJson,
  options: WriteOptions,
): Promise<void> {
  await requirePortAddresses(session.client, [spec]);
  const auth = await authFor(spec);
  const pinned = options.resolveImage === false ? spec : await pinImage(session, spec, auth);
  const { ID, Warnings } = await guardedWrite(session, options, ({ headers }) =>
    session.client.services.create(pinned, {
      headers: { ...headers, ...(options.withRegistryAuth && auth) },
    }),
  );
  for (const text of Warnings ?? []) session.emit(warning(text));
  session.emit({ kind: "service-written", name: ID });
  if (!options.detach) await waitForService(session, ID, { quiet: options.quiet ?? false });
}

/** Gives a service the spec that `change` derives from its current one, and waits until it has converged. */
export async function updateService(
  session: ServiceSession,
  name: string,
  change: (spec: ServiceSpecJson) => ServiceSpecJson | Promise<ServiceSpecJson>,
  options: UpdateOptions,
): Promise<void> {
  const service = await session.client.services.inspect(name);
  const update = await prepareUpdate(session, service, await change(service.Spec), options);
  await guardedWrite(session, options, update, options.review);
  session.emit({ kind: "service-written", name });
  const { detach, quiet = false, force = false } = options;
  if (!detach) await waitForService(session, service.ID, { quiet, force });
}

/** Removes services. Continues past failures, and resolves with their errors. */
export async function removeServices(
  session: ServiceSession,
  names: readonly string[],
  options: ChangeGuardFlags,
): Promise<unknown[]> {
  const extras = await guardShutdown(session, options, async () => {
    // Skip unknown names here. The removal reports them and continues with the others.
    const idOf = (name: string) =>
      session.client.services.inspect(name).then(
        ({ ID }) => [ID],
        () => [],
      );
    return { RemovedServices: (await Promise.all(names.map(idOf))).flat() };
  });
  const errors: unknown[] = [];
  for (const name of names) {
    await removeService(session, name, name, extras).then(
      () => session.emit({ kind: "service-written", name }),
      (error: unknown) => errors.push(error),
    );
  }
  return errors;
}

/** Returns a function that sends the update. The change guard may call it more than once. */
export async function prepareUpdate(
  session: OperationSession,
  service: ServiceJson,
  desired: ServiceSpecJson,
  { setsImage, resolveImage = true, withRegistryAuth, isRestart }: UpdateOptions,
): Promise<(extras: RequestExtras) => Promise<void>> {
  const changed = withExplicitHostIps(desired, service.Spec);
  await requirePortAddresses(session.client, [changed]);
  const auth = await authFor(changed);
  const spec = setsImage && resolveImage ? await pinImage(session, changed, auth) : changed;
  return async ({ headers }) => {
    const { Warnings } = await session.client.services.update(service.ID, spec, {
      version: service.Version.Index,
      registryAuthFrom: "spec",
      headers: {
        ...headers,
        ...(withRegistryAuth && auth),
        ...(!isRestart && { [resolveHeader]: String(resolveImage) }),
      },
    });
    for (const text of Warnings ?? []) session.emit(warning(text));
  };
}

function authFor({ TaskTemplate }: ServiceSpecJson) {
  return registryAuthHeaders(TaskTemplate.ContainerSpec?.Image ?? "");
}
