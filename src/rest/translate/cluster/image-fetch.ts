import type { ImageFetchJson } from "../../../api/wire/image-fetch.ts";
import type { ImageFetches } from "../../../gen/skep/ImageFetches.ts";

/** The field `Fetches`, which is absent if there are none. */
export function fetchesField(list: ImageFetches | null | undefined): {
  Fetches?: ImageFetchJson[];
} {
  const Fetches = (list?.fetches ?? []).map(({ service, hostname, note }) => ({
    Service: service,
    Hostname: hostname,
    Note: note,
  }));
  return Fetches.length > 0 ? { Fetches } : {};
}
