import { trustBundleOf } from "../../ca/x509/trust.ts";
import type { RootCa } from "../../gen/skep/RootCa.ts";

/** Each session keeps its last message, so they share these bytes. */
const bundles = new WeakMap<RootCa, Buffer>();

/** The roots that nodes trust, as a session message has them. */
export function bundleOf(rootCa: RootCa): Buffer {
  const bundle = bundles.get(rootCa) ?? Buffer.from(trustBundleOf(rootCa));
  bundles.set(rootCa, bundle);
  return bundle;
}
