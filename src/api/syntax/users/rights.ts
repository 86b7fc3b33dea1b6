import { invalidArgument } from "../../../base/errors.ts";

const rightLengthMax = 300;
const forms = [
  /^(admin|read|port=[1-9]\d{0,4})$/,
  /^(deploy|read|env)=(\*|[a-zA-Z0-9][\w-]*\*?)$/,
  /^(network|secret|config|volume)=[a-zA-Z0-9][\w.-]*\*?$/,
  /^route=(\*|([a-z\d-]*\*\.)?[a-z\d-]+(\.[a-z\d-]+)*)$/,
];

/** The rights in a text such as "read, deploy=shop". Throws INVALID_ARGUMENT. */
export function parseRights(text: string): string[] {
  const normalized = text.replaceAll(/\s+/g, " ").replaceAll(/ ?= ?/g, "=");
  const rights = normalized.match(/[^ ,;]+/g) ?? [];
  const unknown = rights.find(
    (right) => right.length > rightLengthMax || !forms.some((form) => form.test(right)),
  );
  if (unknown === undefined) return [...new Set(rights)];
  const wildcardHint = unknown.includes("*")
    ? "; * may only end a name, or the first part of a host"
    : "";
  throw invalidArgument(
    `"${unknown.slice(0, 80)}" is not a right; use admin, read, read=STACK, deploy=STACK, network=NAME, secret=NAME, config=NAME, volume=NAME, env=STACK, port=NUMBER or route=HOST in lower case${wildcardHint}`,
  );
}

/** Whether any of `rights` grants the `required` right. `read=STACK` is part of `read` and of `deploy=STACK`. */
export function covers(rights: Iterable<string>, required: string): boolean {
  const stack = /^read=(.*)/.exec(required)?.[1];
  const sufficient = stack === undefined ? [required] : [required, "read", `deploy=${stack}`];
  return [...rights].some((right) => sufficient.some((wanted) => matches(right, wanted)));
}

function matches(right: string, required: string): boolean {
  const [beforeWildcard = "", afterWildcard] = right.split("*");
  if (afterWildcard === undefined) return right === required;
  if (!required.startsWith(beforeWildcard) || !required.endsWith(afterWildcard)) return false;
  const middle = required.slice(beforeWildcard.length, required.length - afterWildcard.length);
  // A wildcard must not match "", which is the stack name of objects outside all stacks.
  if (beforeWildcard.endsWith("=")) return middle !== "";
  // The wildcard stays within one DNS label: "pr-*.example.com" must not match "pr-1.bank.example.com".
  return afterWildcard === "" || !middle.includes(".");
}
