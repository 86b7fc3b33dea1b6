import { type RouteSpec, routeOptions } from "./route-text.ts";

/** The options that decide who may use a route. A longer path inherits them. */
export const accessOptions = ["login", "allow", "deny"] as const;
export type AccessOption = (typeof accessOptions)[number];

/** The options that `--route-add` keeps. Each takes the value "off". */
export const protections = [...accessOptions, "rate"] as const;
export type Protection = (typeof protections)[number];

/** The options that give the route this protection, such as ["deny=10.0.0.1/32", "deny=10.0.0.2/32"]. */
export function protectionOptions(route: RouteSpec, name: Protection): string[] {
  return routeOptions({ ...route, turnedOff: null }).filter((option) => isNamed(option, name));
}

export function hasProtection(route: RouteSpec, name: Protection): boolean {
  if (name === "allow") return route.allowed.length > 0;
  return Boolean(route[name === "deny" ? "denied" : name]);
}

export function turnsOff(route: RouteSpec, name: Protection): boolean {
  return route.turnedOff?.names.includes(name) ?? false;
}

/** The text of a route, with `options` in the place of its options of this name. */
export function withOptions(text: string, name: Protection, options: readonly string[]): string {
  const [target, ...written] = text.split(",");
  return [target, ...written.filter((option) => !isNamed(option, name)), ...options].join(",");
}

/** The options of this name in the text of a route, as they are written. */
export function writtenOptions(text: string, name: Protection): string[] {
  return text.split(",").flatMap((option) => (isNamed(option, name) ? option.trim() : []));
}

function isNamed(option: string, name: Protection): boolean {
  return option.trim().startsWith(`${name}=`);
}
