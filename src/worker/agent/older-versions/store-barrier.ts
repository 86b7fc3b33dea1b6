import { barrierForOldest } from "../../../model/features/stored-features.ts";

/**
 * With this record, 0.1.0 cannot read the store of assignments, and so does not start the node. 0.2.0 reads it as a service
 * without a name or addresses. Field 7 is `ServiceAssignment.stack`.
 */
export const barrier = { key: "service/barrier", value: barrierForOldest(7) };
