import { ClusterError } from "../../../base/errors.ts";
import { hasReason } from "../../routes/api-error.ts";

/** For `catch`: says that `command` needs a newer daemon if the route is unknown, and passes other errors on. */
export function explainOldDaemon(command: string): (error: unknown) => never {
  return (error) => {
    if (!hasReason(error, "unknown-route")) throw error;
    const text = `this daemon is too old, or is not Skep's: ${command} needs a current skepd`;
    throw new ClusterError("UNIMPLEMENTED", text, { cause: error });
  };
}
