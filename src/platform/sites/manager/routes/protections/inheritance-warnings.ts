import {
  type AccessOption,
  accessOptions,
  hasProtection,
  turnsOff,
} from "../../../../../api/syntax/routes/protections.ts";
import { routeName } from "../../../../../api/syntax/routes/route-text.ts";
import type { RouteOwner } from "./route-owners.ts";
import {
  inheritedOptions,
  type Site,
  type Sites,
  sitesInEffect,
  sourceText,
} from "./sites-in-effect.ts";

/** Says what a write of the service `written` does to routes through inheritance, where its spec does not show it. */
export function inheritanceWarnings(
  before: readonly RouteOwner[],
  after: readonly RouteOwner[],
  written: string,
  announced: readonly RouteOwner[] = [],
): string[] {
  // A route that the release is about to write is not missing.
  const moving = new Set(sitesInEffect(announced).keys());
  const [earlier, sites] = [sitesInEffect(before), sitesInEffect(after)];
  const hosts = after.find(({ name }) => name === written)?.routes.map(({ host }) => host);
  return [
    ...[...sites].flatMap(([name, site]) => [
      ...closedWarnings(site, earlier.get(name), moving),
      ...openedWarnings(site, earlier.get(name)),
    ]),
    ...openPaths(after).flatMap(({ site, text }) => (hosts?.includes(site.route.host) ? text : [])),
  ];
}

/** The routes that lack a protection of a shorter route only because their service does not inherit yet. */
export function openPaths(owners: readonly RouteOwner[]): { site: Site; text: string }[] {
  if (owners.every(({ inherits }) => inherits)) return [];
  const sites: Sites = sitesInEffect(owners);
  const inheriting = sitesInEffect(owners.map((owner) => ({ ...owner, inherits: true })));
  return [...inheriting].flatMap(([name, site]) => {
    const route = sites.get(name)?.route;
    const lacking = inheritedOptions(site).filter(
      ([option]) => route && !hasProtection(route, option),
    );
    const [first] = lacking;
    if (first === undefined) return [];
    const [options, service] = [lacking.map(([option]) => option), site.service.name];
    const text = `the route ${name} lacks the ${optionsText(options)} of ${sourceText(first[1])} until service ${service} is next updated; to keep it open, add ${offText(options)} to the route; to close it, run "skep service update ${service}"`;
    return { site, text };
  });
}

function closedWarnings(
  site: Site,
  earlier: Site | undefined,
  moving: ReadonlySet<string>,
): string[] {
  const gained = inheritedOptions(site).filter(([option, { isRemoved, route }]) =>
    isRemoved
      ? !earlier?.sources[option]?.isRemoved && !moving.has(routeName(route))
      : earlier !== undefined && !hasProtection(earlier.route, option),
  );
  const [first] = gained;
  if (first === undefined) return [];
  const [options, [, source]] = [gained.map(([option]) => option), first];
  const verb = source.isRemoved ? "keeps" : "now inherits";
  return [
    `the route ${routeName(site.route)} ${verb} the ${optionsText(options)} of ${sourceText(source)}; to open it, give it the option ${offText(options)}`,
  ];
}

function openedWarnings({ route, written, sources }: Site, earlier: Site | undefined): string[] {
  return accessOptions.flatMap((option) => {
    const source = sources[option];
    const isLost = earlier && hasProtection(earlier.route, option) && !hasProtection(route, option);
    if (!isLost || !source || turnsOff(written, option)) return [];
    return `the route ${routeName(route)} inherits ${option}=off from ${sourceText(source)}, and is open too`;
  });
}

export function optionsText(options: readonly AccessOption[]): string {
  const nouns = { login: "login", allow: "allow list", deny: "deny list" };
  return options.map((option) => nouns[option]).join(" and ");
}

function offText(options: readonly string[]): string {
  return options.map((option) => `${option}=off`).join(",");
}
