import type { ImageFetchJson } from "../../api/wire/image-fetch.ts";
import { pullNoteOf } from "../../api/wire/reasons.ts";
import { lastOfEach } from "../../base/lists.ts";
import { encodeFilters } from "../../client/routes/filters.ts";
import type { OperationSession } from "../session.ts";

/** The downloads of images for which tasks of these services wait. They are only shown, so an error yields none. */
export async function readTaskFetches(
  { client }: OperationSession,
  serviceIds: ReadonlySet<string>,
): Promise<ImageFetchJson[]> {
  const service = [...serviceIds].filter(Boolean);
  if (service.length === 0) return [];
  try {
    const filters = encodeFilters({ service, "desired-state": ["running", "ready"] });
    const pulling = (await client.tasks.list({ filters })).filter(pullNoteOf);
    if (pulling.length === 0) return [];
    const [services, nodes] = await Promise.all([client.services.list(), client.nodes.list()]);
    const fetches = pulling.map((task) => ({
      Service: services.find(({ ID }) => ID === task.ServiceID)?.Spec.Name ?? "",
      Hostname: nodes.find(({ ID }) => ID === task.NodeID)?.Description.Hostname ?? "",
      Note: pullNoteOf(task) ?? "",
    }));
    return lastOfEach(fetches, ({ Service, Hostname }) => `${Service} ${Hostname}`);
  } catch {
    return [];
  }
}
