import type { SecretJson } from "../../../api/wire/secret.ts";
import type { Secret } from "../../../gen/skep/Secret.ts";
import type { SecretSpec } from "../../../gen/skep/SecretSpec.ts";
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
  const object = new JsonObject(body);
  return {
    annotations: readAnnotations(object),
    data: readBase64(object, "Data"),
    templating: readDriver(object, "Templating"),
    driver: readDriver(object, "Driver"),
  };
}
