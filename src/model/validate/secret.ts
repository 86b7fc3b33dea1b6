import type { SecretSpec } from "../../gen/skep/SecretSpec.ts";
import { unimplemented } from "../common-checks.ts";
import { checkFileName } from "./annotations.ts";
import { checkPayload, checkTemplating } from "./payload.ts";

/** Docker's limit: 500 KiB. */
const secretBytesMax = 500 * 1024;

/** Validates a new secret. Throws INVALID_ARGUMENT; UNIMPLEMENTED for a secret driver. */
export function validateSecretSpec(spec: SecretSpec): void {
  checkFileName("secret", spec.annotations);
  if (spec.driver?.name) {
    const field = `secret driver "${spec.driver.name}"`;
    throw unimplemented(field, "there are no drivers here: leave out --driver and give the data");
  }
  checkTemplating("secret", spec.templating);
  checkPayload("secret", spec.data, secretBytesMax);
}
