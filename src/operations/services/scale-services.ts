import type { ServiceSpecJson } from "../../api/wire/service.ts";
import type { RequestExtras } from "../../client/routes/caller.ts";
import { guardShutdown } from "../guard/guarded-writes.ts";
import { waitForService } from "../wait/wait.ts";
import { isUpdateHeld, tasksInSlots, waitForAddedReplicas } from "../wait/wait-for-replicas.ts";
import type { ServiceSession } from "./service-event.ts";
import { setReplicas } from "./set-replicas.ts";
import { prepareUpdate, type WriteOptions } from "./write-service.ts";

/** Sets the replicas of all services, and then waits for each. */
export async function scaleServices(
  session: ServiceSession,
  targets: readonly { readonly name: string; readonly replicas: number }[],
  options: WriteOptions,
): Promise<void> {
  // Validate the later services first, so that a bad name or mode changes nothing.
  for (const { name, replicas } of targets.slice(1))
    setReplicas((await session.client.services.inspect(name)).Spec, replicas);
  const scaledToZero = targets.filter(({ replicas }) => replicas === 0);
  const describeShutdown = async () => {
    const services = await Promise.all(
      scaledToZero.map(({ name }) => session.client.services.inspect(name)),
    );
    return { Services: services.map(({ Spec }) => withReplicas(Spec, 0)) };
  };
  const extras =
    scaledToZero.length === 0 ? {} : await guardShutdown(session, options, describeShutdown);
  const waits: (() => Promise<void>)[] = [];
  for (const { name, replicas } of targets) {
    waits.push(await scaleService(session, name, replicas, extras));
    session.emit({ kind: "service-scaled", name, replicas });
  }
  for (const wait of options.detach === true ? [] : waits) await wait();
}

// Scales the service, and returns a function that waits for the result.
async function scaleService(
  session: ServiceSession,
  name: string,
  replicas: number,
  extras: RequestExtras,
): Promise<() => Promise<void>> {
  const service = await session.client.services.inspect(name);
  const { ID, Spec, UpdateStatus } = service;
  // An update is "held" while it is paused or waits for its canary.
  const wasHeld = isUpdateHeld(service);
  const tasksBeforeScaling = wasHeld ? await tasksInSlots(session, ID) : [];
  const scaled = withReplicas(Spec, replicas);
  // Skip a no-op write, which would resume a held update.
  if (!wasHeld || replicas !== Spec.Mode.Replicated?.Replicas) {
    const update = await prepareUpdate(session, service, scaled, {});
    await update(extras);
  }
  // Check again, because Docker resumes a paused update on scaling.
  if (wasHeld && isUpdateHeld(await session.client.services.inspect(ID)))
    return () =>
      waitForAddedReplicas(
        session,
        service,
        new Set(tasksBeforeScaling.map(({ Slot }) => Slot)),
        replicas,
      );
  return () =>
    waitForService(session, ID, {
      quiet: false,
      rollback: UpdateStatus?.State === "rollback_started",
    });
}

function withReplicas(spec: ServiceSpecJson, replicas: number): ServiceSpecJson {
  const scaled = structuredClone(spec);
  setReplicas(scaled, replicas);
  return scaled;
}
