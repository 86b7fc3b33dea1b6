import assert from "node:assert/strict";
import { host, type Seen, type Sites, type State } from "./state.ts";

const protections = ["login", "allow"] as const;
const harmfulName = /^(login|allow|deny|data|file|commit|values|restore|stack|share):/;

/** What the model expects of one write. */
export interface Intent {
  /** The services that it names, as it asks for them. Undefined is a removal. */
  readonly services: State;
  /** Harms that no state shows: a dropped compose file, an older commit, values from a new source. */
  readonly sourceHarms?: readonly string[];
  /** Names that the rules leave open, so that the product may ask for them or not. */
  readonly undecided?: readonly string[];
  readonly isRollback?: boolean;
  /** Whether `refuse` applies, so that a notice needs an answer too. */
  readonly refusesNotices?: boolean;
}

/** The answers that a write carries. "*" stands for all names. */
export interface Answers {
  readonly valid: readonly string[];
  /** The product may count these or not. */
  readonly undecided?: readonly string[];
}

/** The names that answer everything that is harmful about a write. */
export function harmsOf(before: Seen, intent: Intent): string[] {
  return harmsBetween(before, predict(before, intent), intent);
}

/** Nothing harmful happens without an answer that names it, and a write that is accepted is carried out. */
export function checkAccepted(before: Seen, after: Seen, intent: Intent, answers: Answers): void {
  const excused = [...answers.valid, ...(answers.undecided ?? []), ...(intent.undecided ?? [])];
  const [harm] = harmsBetween(before, after, intent).filter((name) => !covers(excused, name));
  assert.ok(harm === undefined, `harm without an answer to ${harm}`);
  for (const [name, service] of Object.entries(intent.services)) {
    if (!intent.isRollback || name === "web")
      assert.equal(
        after.services[name]?.image,
        service?.image,
        `a change is lost: the image of ${name}`,
      );
    if (!intent.isRollback)
      assert.equal(
        after.services[name]?.volume,
        service?.volume,
        `a change is lost: the data of ${name}`,
      );
  }
  if (intent.isRollback) return;
  for (const [path, options = []] of Object.entries(predict(before, intent).sites))
    for (const kind of protections) {
      const value = optionValue(options, kind);
      const text = `a change is lost: ${kind}=${value} of ${host}${path}`;
      if (value) assert.equal(optionValue(after.sites[path], kind) ?? "off", value, text);
    }
}

/** A refusal prints names, and only those of harms that have no answer. */
export function checkRefused(
  before: Seen,
  names: readonly string[],
  intent: Intent,
  answers: Answers,
): void {
  assert.ok(names.length > 0, "a command fails without naming an answer");
  // A rollback that has something else to do keeps the protections, and asks nothing.
  const hasOtherWork =
    intent.isRollback && intent.services["web"]?.image !== before.services["web"]?.image;
  const harms = [...(hasOtherWork ? [] : harmsOf(before, intent)), ...(intent.undecided ?? [])];
  for (const name of names) {
    assert.ok(!covers(answers.valid, name), `an answer is ignored for ${name}`);
    const isNotice = !harmfulName.test(name);
    assert.ok(
      harms.includes(name) || (isNotice && intent.refusesNotices),
      `a harmless change is refused for ${name}`,
    );
  }
}

function covers(answers: readonly string[], name: string): boolean {
  return answers.includes(name) || answers.includes("*");
}

function harmsBetween(before: Seen, after: Seen, intent: Intent): string[] {
  const moved = Object.entries(before.services).flatMap(([name, old]) => {
    const next = after.services[name];
    return next && next.volume !== old?.volume && !intent.isRollback ? `data:${name}` : [];
  });
  const written = sitesOf(after.services, before.sites);
  const opened = Object.entries(after.sites).flatMap(([path, options]) =>
    protections.flatMap((kind) => {
      const wasClosed = isClosed(before.sites[path] ?? before.sites[""], kind);
      // "off" is its own answer, unless a rollback only brings it back.
      const isMeant = optionValue(written[path], kind) === "off" && !intent.isRollback;
      return wasClosed && !isClosed(options, kind) && !isMeant ? `${kind}:${host}${path}` : [];
    }),
  );
  // What the longer path has only inherited goes by the name of the whole site, if that is opened too.
  const ownOptions = sitesOf(withoutSite(before.services), {})["/hooks"];
  const named = opened.map((name) => {
    const ofSite = name.replace("/hooks", "");
    const isInherited = optionValue(ownOptions, name.replace(/:.*/, "")) === undefined;
    return isInherited && opened.includes(ofSite) ? ofSite : name;
  });
  return [...new Set(named), ...moved, ...(intent.sourceHarms ?? [])];
}

function withoutSite(services: State): State {
  const isLonger = (route: string) => route.startsWith(`${host}/`);
  return Object.fromEntries(
    Object.entries(services).map(([name, service]) => [
      name,
      service && { ...service, routes: service.routes.filter(isLonger) },
    ]),
  );
}

function predict(before: Seen, intent: Intent): Seen {
  const services = { ...before.services, ...intent.services };
  return { services, sites: sitesOf(services, before.sites) };
}

// The longer path inherits from the whole site, and keeps what it has if that has no route. The first option counts.
function sitesOf(services: State, earlier: Sites): Sites {
  // Of two equal routes, the older service has the traffic. The state lists the services in that order.
  const routes = Object.values(services).flatMap((service) => service?.routes ?? []);
  const [site, hooks] = ["", "/hooks"].map((path) =>
    routes.find((route) => route.startsWith(`${host}${path}:`))?.split(","),
  );
  const inherited = site ?? earlier["/hooks"]?.filter((text) => !text.endsWith("=off")) ?? [];
  return { ...(site && { "": site }), ...(hooks && { "/hooks": [...hooks, ...inherited] }) };
}

function isClosed(options: readonly string[] | undefined, kind: string): boolean {
  return (optionValue(options, kind) ?? "off") !== "off";
}

function optionValue(options: readonly string[] | undefined, kind: string): string | undefined {
  return options?.find((text) => text.startsWith(`${kind}=`))?.split("=")[1];
}
