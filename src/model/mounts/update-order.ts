import type { Service } from "../../gen/skep/Service.ts";
import { writerOf } from "../handover/storages.ts";
import { takerAt } from "./kept-paths.ts";

/**
 * Pure: whether kept data forbids a task to start beside its predecessor. The user may ask for two writers, except
 * while a new mount takes the data over.
 */
export function mustStopFirst({ spec, kept }: Pick<Service, "spec" | "kept">): boolean {
  const isAsked = spec?.update?.order === "START_FIRST";
  return (
    kept?.volumes.some(({ path }) => !isAsked || takerAt({ ...writerOf(spec), slot: 1 }, path)) ??
    false
  );
}
