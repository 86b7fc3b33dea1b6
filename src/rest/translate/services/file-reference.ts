import type {
  ConfigReferenceJson,
  FileTargetJson,
  SecretReferenceJson,
} from "../../../api/wire/service.ts";
import type { ConfigReference } from "../../../gen/skep/ConfigReference.ts";
import type { FileTarget } from "../../../gen/skep/FileTarget.ts";
import type { SecretReference } from "../../../gen/skep/SecretReference.ts";
import type { JsonObject } from "../fields/json-object.ts";
import { omitUndefined } from "../fields/omit-empty.ts";

/** Docker's JSON of a service's reference to a secret. */
export function secretReferenceJson(reference: SecretReference): SecretReferenceJson {
  return {
    ...omitUndefined({ File: fileTargetJson(reference.file) }),
    SecretID: reference.secretId,
    SecretName: reference.secretName,
  };
}

export function readSecretReference(object: JsonObject): SecretReference {
  return {
    secretId: object.text("SecretID"),
    secretName: object.text("SecretName"),
    file: object.message("File", readFileTarget),
  };
}

/** Docker's JSON of a service's reference to a config. `Runtime` is set when it is not mounted as a file. */
export function configReferenceJson(reference: ConfigReference): ConfigReferenceJson {
  return {
    ...omitUndefined({
      File: fileTargetJson(reference.file),
      Runtime: reference.runtime ? {} : undefined,
    }),
    ConfigID: reference.configId,
    ConfigName: reference.configName,
  };
}

export function readConfigReference(object: JsonObject): ConfigReference {
  return {
    configId: object.text("ConfigID"),
    configName: object.text("ConfigName"),
    file: object.message("File", readFileTarget),
    runtime: object.object("Runtime") !== undefined,
  };
}

function fileTargetJson(file: FileTarget | null): FileTargetJson | undefined {
  return file === null
    ? undefined
    : { Name: file.name, UID: file.uid, GID: file.gid, Mode: file.mode };
}

function readFileTarget(object: JsonObject): FileTarget {
  return {
    name: object.text("Name"),
    uid: object.text("UID"),
    gid: object.text("GID"),
    mode: object.integer("Mode", { max: 0xffffffff }),
  };
}
