import { must } from "../../base/assert.ts";
import type { CallContext } from "../../rpc/call.ts";

/** The id of the calling node. The role rules guarantee that it has a certificate. */
export function nodeIdOf({ peer }: CallContext): string {
  return must(peer, "the caller's certificate").nodeId;
}
