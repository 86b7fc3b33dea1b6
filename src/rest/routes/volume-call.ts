import { isClusterError } from "../../base/errors.ts";
import { clusterErrorToHttp, localErrorToHttp } from "../http/http-error.ts";

/** Awaits a cluster volume call. Docker has no such calls, so their errors omit the gRPC prefix. */
export async function volumeCall<T>(call: Promise<T>): Promise<T> {
  try {
    return await call;
  } catch (error) {
    throw isClusterError(error, "NOT_LEADER") ? clusterErrorToHttp(error) : localErrorToHttp(error);
  }
}
