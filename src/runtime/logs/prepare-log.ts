import { failedPrecondition } from "../../base/errors.ts";
import { logLimits } from "../../model/containers/log-config.ts";
import type { ContainerSpec } from "../container-spec.ts";
import { takeOverJournal } from "./forward/conmon-journal.ts";
import { logTargetOf } from "./forward/log-target.ts";
import { socketExists } from "./forward/syslog-connection.ts";
import { conmonLimit, replaceIfFull } from "./log-rotator.ts";

/**
 * Prepares the log at `path` for a run of its container, and returns the size limit for conmon. Throws INVALID_ARGUMENT
 * for wrong options, FAILED_PRECONDITION when the socket of the driver does not exist, and DEADLINE_EXCEEDED when its
 * file system does not answer.
 */
export async function prepareLog(
  spec: Pick<ContainerSpec, "id" | "name" | "log">,
  path: string,
  nowMs: number,
): Promise<number> {
  const { log = { driver: "none", options: {} } } = spec;
  const address = logTargetOf(spec, 0)?.address; // There is no pid yet, and the address needs none.
  if (address?.protocol === "unix" && !(await socketExists(address.path))) {
    throw failedPrecondition(
      `log driver ${log.driver} needs the socket ${address.path}, which does not exist; start ${log.driver} on this host, or choose another --log-driver`,
    );
  }
  if (log.driver === "journald") takeOverJournal(path, nowMs);
  const limits = logLimits(log);
  // conmon counts only the bytes of the current run, so a restarting container's log would otherwise grow without
  // limit.
  if (limits.files === 1) replaceIfFull(path, limits.fileBytes);
  return conmonLimit(limits);
}
