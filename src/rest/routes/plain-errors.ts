import { isClusterError } from "../../base/errors.ts";
import { badRequest, fromLocal } from "../http/http-error.ts";
import type { Handler } from "../http/request.ts";

/** Leaves out gRPC's prefix, which only Docker's own routes need in their errors. */
export function plainly(handler: Handler): Handler {
  return (request, context) =>
    handler(request, context).catch((error: unknown) => {
      throw isClusterError(error, "FAILED_PRECONDITION")
        ? badRequest(error.message, fromLocal(error).reason)
        : fromLocal(error);
    });
}
