import { networkIdOf, withNetworkName } from "../api/specs/compose-key.ts";
import type { ReleaseJson } from "../api/wire/release.ts";
import { specName } from "../model/object-name.ts";
import type { FieldChange } from "../platform/problems/model/entry.ts";
import type { ClusterApi } from "./backend/cluster-api.ts";
import { noFilters } from "./translate/cluster/list-filters.ts";

type Names = Record<string, string>;

/** Names the networks that specs refer to by id. It serves one request, and lists the networks only if it must. */
export class NetworkNames {
  readonly #cluster: ClusterApi;
  #all: Promise<ReadonlyMap<string, string>> | undefined;

  constructor(cluster: ClusterApi) {
    this.#cluster = cluster;
  }

  /** The changes, with the names of networks in their paths. */
  async inChanges(changes: readonly FieldChange[]): Promise<FieldChange[]> {
    const names = await this.#find(changes.flatMap(([field]) => networkIdOf(field) ?? []));
    return changes.map(([field, ...values]) => [withNetworkName(field, names), ...values]);
  }

  /** Adds the names of the networks that services leave, and of those in manual changes. */
  async inRelease(release: ReleaseJson): Promise<ReleaseJson> {
    const withNames = async <T>(object: T, ids: readonly string[]): Promise<T> => {
      const names = await this.#find(ids);
      return Object.keys(names).length === 0 ? object : { ...object, NetworkNames: names };
    };
    const unlisted = release.Services.flatMap(({ Spec, PreviousSpec }) => [Spec, PreviousSpec])
      .flatMap((spec) => spec?.TaskTemplate.Networks ?? [])
      .map(({ Target = "" }) => Target)
      .filter((id) => !release.Networks.some(({ ID }) => ID === id));
    const changes = release.ByHand?.map((change) =>
      withNames(
        change,
        change.Fields.flatMap((field) => networkIdOf(field) ?? []),
      ),
    );
    return withNames(
      { ...release, ...(changes && { ByHand: await Promise.all(changes) }) },
      unlisted,
    );
  }

  async #find(ids: readonly string[]): Promise<Names> {
    if (ids.length === 0) return {};
    this.#all ??= this.#cluster.listNetworks({ filters: noFilters }).then(
      ({ networks }) => new Map(networks.map(({ id, spec }) => [id, specName(spec)])),
      // The request may have made its change already, or need no leader, so it must not fail for a name.
      () => new Map(),
    );
    const all = await this.#all;
    return Object.fromEntries([...all].filter(([id]) => ids.includes(id)));
  }
}
