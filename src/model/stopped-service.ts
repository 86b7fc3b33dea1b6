import type { Service } from "../gen/skep/Service.ts";
import { toTimestamp } from "./time.ts";

/** Pure: the service after a stop or a start. Its spec stays, so a deploy sees no difference in it. */
export function withStopped(service: Service, stopped: boolean, nowMs: number): Service {
  if (Boolean(service.stopped) === stopped) return service;
  return { ...service, stopped, ...(!stopped && { startedAt: toTimestamp(nowMs) }) };
}
