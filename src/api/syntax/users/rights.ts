import { invalidArgument } from "../../../base/errors.ts";

const rightLengthMax = 300;
const forms = [
  /^(admin|read|port=[1-9]\d{0,4})$/,
  /^(deploy|env)=(\*|[a-zA-Z0-9][\w-]*\*?)$/,
  /^(network|secret|config|volume)=[a-zA-Z0-9][\w.-]*\*?$/,
  /^route=(\*|([a-z\d-]*\*\.)?[a-z\d-]+(\.[a-z\d-]+)*)$/,
];

/** Pure: the rights in a text such as "read, deploy=shop". Throws INVALID_ARGUMENT. */
export function parseRights(text: string): string[] {
  const tight = text.replaceAll(/\s+/g, " ").replaceAll(/ ?= ?/g, "=");
  const rights = tight.match(/[^ ,;]+/g) ?? [];
  const unknown = rights.find(
    (right) => right.length > rightLengthMax || !forms.some((form) => form.test(right)),
  );
  if (unknown === undefined) return [...new Set(rights)];
  const star = unknown.includes("*") ? "; * may only end a name, or the first part of a host" : "";
  throw invalidArgument(
    `"${unknown.slice(0, 80)}" is not a right; use admin, read, deploy=STACK, network=NAME, secret=NAME, config=NAME, volume=NAME, env=STACK, port=NUMBER or route=HOST in lower case${star}`,
  );
}

/** Pure: whether one of the rights is the wanted one, or has a * that covers it. */
export function covers(rights: Iterable<string>, wanted: string): boolean {
  return [...rights].some((right) => {
    const [start = "", end] = right.split("*");
    if (end === undefined) return right === wanted;
    if (!wanted.startsWith(start) || !wanted.endsWith(end)) return false;
    const middle = wanted.slice(start.length, wanted.length - end.length);
    // Objects outside all stacks have the stack "".
    if (start.endsWith("=")) return middle !== "";
    // "pr-*.example.com" must not reach into "bank.example.com".
    return end === "" || !middle.includes(".");
  });
}
