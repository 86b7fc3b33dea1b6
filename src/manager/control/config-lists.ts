import { isClusterError } from "../../base/errors.ts";
import type { Config } from "../../gen/skep/Config.ts";
import type { ControlClient } from "../../gen/skep/Control.ts";
import type { ListConfigsRequestInput } from "../../gen/skep/ListConfigsRequest.ts";
import type { ListConfigsResponse } from "../../gen/skep/ListConfigsResponse.ts";
import type { UnaryApi } from "../../rpc/api.ts";

// All configs together can be larger than a message between managers, and each message is in memory several times.

const listBytesMax = 4 * 1024 * 1024;

/** Pure: leaves out the data of the configs that do not fit into `bytesMax` together. */
export function withDataUpTo(configs: Config[], bytesMax: number | undefined): Config[] {
  if (!bytesMax) return configs;
  let bytes = 0;
  return configs.map((config) => {
    const { spec } = config;
    bytes += spec?.data.length ?? 0;
    if (spec === null || bytes <= bytesMax) return config;
    return { ...config, spec: { ...spec, data: Buffer.alloc(0) } };
  });
}

/** Lists the configs of another manager, and fetches those one by one whose data the list had no room for. */
export async function listConfigsInParts(
  api: Pick<UnaryApi<ControlClient>, "listConfigs" | "getConfig">,
  request: ListConfigsRequestInput,
): Promise<ListConfigsResponse> {
  const listed = await api.listConfigs({ ...request, dataBytesMax: listBytesMax });
  const configs: Config[] = [];
  for (const one of listed.configs) {
    try {
      const config = one.spec?.data.length ? one : (await api.getConfig({ ref: one.id })).config;
      if (config !== null) configs.push(config);
    } catch (error) {
      if (!isClusterError(error, "NOT_FOUND")) throw error; // It was removed meanwhile.
    }
  }
  return { configs };
}
