import { ClusterError } from "../../../src/base/errors.ts";
import type { LocalVolumes, NewVolumeData, VolumeData } from "../../../src/rest/backend/volumes.ts";

/** The volumes of one node in memory. A container mounts the one called "used". */
export class FakeVolumes implements LocalVolumes {
  readonly #volumes = new Map<string, VolumeData>();

  async list(): Promise<readonly VolumeData[]> {
    return [...this.#volumes.values()];
  }

  async measure(name: string): Promise<number> {
    return this.#volumes.has(name) ? 100 : -1;
  }

  async create({ name: wanted, ...options }: NewVolumeData): Promise<VolumeData> {
    const name = wanted || `volume${this.#volumes.size}`;
    const present = this.#volumes.get(name);
    if (present !== undefined) return present;
    const volume = {
      ...options,
      name,
      mountpoint: `/var/lib/skep/volumes/${name}/_data`,
      createdAtMs: 1_700_000_000_000,
      anonymous: wanted === "",
      sizeBytes: -1,
      references: name === "used" ? 1 : 0,
    };
    this.#volumes.set(name, volume);
    return volume;
  }

  async remove(name: string, { force }: { readonly force: boolean }): Promise<void> {
    if (name === "used") throw new ClusterError("FAILED_PRECONDITION", "volume is in use");
    if (!this.#volumes.delete(name) && !force) {
      throw new ClusterError("NOT_FOUND", `get ${name}: no such volume`);
    }
  }
}
