import type { Driver } from "../../gen/skep/Driver.ts";
import { invalid } from "../common-checks.ts";

/** Validates the size of a secret's or config's data. */
export function checkPayload(kind: string, data: Uint8Array | string, bytesMax: number): void {
  const bytes = Buffer.byteLength(data);
  if (bytes === 0 || bytes > bytesMax) {
    throw invalid(`${kind} data`, `${bytes} bytes given, but it must have 1 to ${bytesMax}`);
  }
}

/** Validates the template driver, which must be "golang" if it is set. Throws INVALID_ARGUMENT. */
export function checkTemplating(kind: string, templating: Driver | null): void {
  const name = templating?.name ?? "";
  if (name !== "" && name !== "golang") {
    throw invalid(`${kind} template-driver "${name}"`, "use golang, or leave it out");
  }
}
