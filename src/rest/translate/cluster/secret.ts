import type { SecretJson } from "../../../api/wire/secret.ts";
import type { Secret } from "../../../gen/skep/Secret.ts";
import type { SecretSpec } from "../../../gen/skep/SecretSpec.ts";
import { annotationsJson, driverJson, objectJson, readDriver } from "../fields/common.ts";
import { JsonObject } from "../fields/json-object.ts";
import { omitUndefined } from "../fields/omit-empty.ts";
import { readConfigSpec } from "./config.ts";

/** Docker's JSON of a secret. It never contains the data. */
export function secretJson(secret: Secret): SecretJson {
  const { spec } = secret;
  return {
    ...objectJson(secret.id, secret.meta),
    Spec: {
      ...annotationsJson(spec?.annotations ?? null),
      ...omitUndefined({
        Driver: driverJson(spec?.driver ?? null),
        Templating: driverJson(spec?.templating ?? null),
      }),
    },
  };
}

/** Reads a spec whose Data is base64. Throws status 400 with the name of an invalid field. */
export function readSecretSpec(body: unknown): SecretSpec {
  return { ...readConfigSpec(body), driver: readDriver(new JsonObject(body), "Driver") };
}
