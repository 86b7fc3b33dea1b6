import type { IdentitySource, TlsIdentity } from "../../../src/rpc/credentials.ts";

/** An identity that never changes. */
export function fixedIdentity(identity: TlsIdentity): IdentitySource {
  return { current: () => identity, onChange: () => () => {} };
}
