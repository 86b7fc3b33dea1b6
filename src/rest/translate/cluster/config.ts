import type { ConfigJson } from "../../../api/wire/config.ts";
import type { Config } from "../../../gen/skep/Config.ts";
import type { ConfigSpec } from "../../../gen/skep/ConfigSpec.ts";
import { readBase64 } from "../fields/base64.ts";
import {
  annotationsJson,
  driverJson,
  objectJson,
  readAnnotations,
  readDriver,
} from "../fields/common.ts";
import { JsonObject } from "../fields/json-object.ts";
import { omitUndefined } from "../fields/omit-empty.ts";

/** Docker's JSON of a config. */
export function configJson(config: Config): ConfigJson {
  const { spec } = config;
  return {
    ...objectJson(config.id, config.meta),
    Spec: {
      ...annotationsJson(spec?.annotations ?? null),
      Data: Buffer.from(spec?.data ?? []).toString("base64"),
      ...omitUndefined({ Templating: driverJson(spec?.templating ?? null) }),
    },
  };
}

/** Reads a spec whose Data is base64. Throws status 400 with the name of an invalid field. */
export function readConfigSpec(body: unknown): ConfigSpec {
  const object = new JsonObject(body);
  return {
    annotations: readAnnotations(object),
    data: readBase64(object, "Data"),
    templating: readDriver(object, "Templating"),
  };
}
