import type { ClusterVolumeJson } from "../../src/api/wire/cluster-volume.ts";
import { must } from "../../src/base/assert.ts";
import { getJson, skep } from "../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../support/cluster/test-daemon.ts";
import { until } from "../support/until.ts";

/** The volume shop_data, as a manager shows it. */
export async function databaseVolume(by: TestDaemon): Promise<ClusterVolumeJson> {
  const [volume] = await getJson<ClusterVolumeJson[]>(by, "/swarm/volumes/shop_data");
  return must(volume, "the volume shop_data");
}

/** Waits until `skep service ps shop_db` prints such a text, and resolves with its output. */
export async function untilDatabaseShows(by: TestDaemon, text: RegExp): Promise<string> {
  let shown = "";
  const check = async (): Promise<boolean> => {
    shown = await skep(by, "service", "ps", "shop_db").catch(String);
    return text.test(shown);
  };
  await until(`${text} in service ps`, 120_000, check, 1_000).catch((error: unknown) => {
    throw new Error(`${String(error)}; it shows:\n${shown}`);
  });
  return shown;
}
