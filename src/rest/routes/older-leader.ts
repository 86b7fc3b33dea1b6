import { isClusterError } from "../../base/errors.ts";
import { HttpError } from "../http/http-error.ts";

export function olderLeaderError(): HttpError {
  const text = "the leader runs an earlier version of Skep; upgrade all managers first";
  return new HttpError(409, text, "older-leader");
}

/** For `catch`, after a call that the previous release lacks. */
export function explainOlderLeader(error: unknown): never {
  throw isClusterError(error, "UNIMPLEMENTED") ? olderLeaderError() : error;
}
