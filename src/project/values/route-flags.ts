import { protections, withOptions, writtenOptions } from "../../api/syntax/routes/protections.ts";
import {
  parseRoute,
  readSubnet,
  routeNameIn,
  routeTexts,
} from "../../api/syntax/routes/route-text.ts";
import { routesIn, routesLabel } from "../../api/syntax/service-labels.ts";
import type { ServiceSpecJson, UpdateConfigJson } from "../../api/wire/service.ts";
import { changedList } from "./lists.ts";

/**
 * Adds and removes routes in a service's labels. A route replaces any with the same name. `flag` is named in errors.
 */
export function withRoutes(
  labels: Readonly<Record<string, string>>,
  flag: string,
  added: readonly string[] = [],
  removed: readonly string[] = [],
): Record<string, string> {
  if (added.length === 0 && removed.length === 0) return labels;
  for (const text of added) parseRoute(text, flag);
  const { [routesLabel]: _, ...others } = labels;
  const before = routeTexts(routesIn(labels));
  const texts = changedList(before, added, removed.map(routeNameIn), routeNameIn);
  return texts.length === 0 ? others : { ...others, [routesLabel]: texts.join(";") };
}

/** Like `withRoutes`, but an added route keeps the protections of the one that it replaces, unless it names them. */
export function withUpdatedRoutes(
  labels: Readonly<Record<string, string>>,
  added: readonly string[] = [],
  removed: readonly string[] = [],
): Record<string, string> {
  const flag = "--route-add";
  const texts = routeTexts(routesIn(withRoutes(labels, flag, [], removed)));
  const merged = added.map((text) => {
    parseRoute(text, flag);
    const replaced = texts.find((candidate) => routeNameIn(candidate) === routeNameIn(text));
    return replaced === undefined ? text : withProtectionsOf(replaced, text);
  });
  return withRoutes(labels, flag, merged, removed);
}

/** Docker's default update order. Left unset for a service with routes, so that the daemon chooses. */
export function defaultOrderOf({ Labels = {} }: ServiceSpecJson): Pick<UpdateConfigJson, "Order"> {
  return routesLabel in Labels ? {} : { Order: "stop-first" };
}

// A given `deny` adds to the list, and a given `allow` replaces it: either way, nobody gets in who was not named.
function withProtectionsOf(replaced: string, added: string): string {
  return protections.reduce((text, name) => {
    const [kept, given] = [writtenOptions(replaced, name), writtenOptions(added, name)];
    if (given.length === 0) return withOptions(text, name, kept);
    if (name !== "deny" || given.includes("deny=off")) return text;
    const subnetOf = (option: string) => readSubnet(option.slice("deny=".length));
    return withOptions(text, name, changedList(kept, given, [], subnetOf));
  }, added);
}
