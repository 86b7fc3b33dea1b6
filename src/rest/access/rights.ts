import { parseRights } from "../../api/syntax/users/rights.ts";
import { isUserName, userNameRule } from "../../api/wire/access.ts";
import { errorMessage, invalidArgument } from "../../base/errors.ts";

/** The rights of one user as they are written, such as "read" and "deploy=shop". */
export type Rights = ReadonlySet<string>;

/** The rights of each user. */
export type Policy = ReadonlyMap<string, Rights>;

/** Parses lines such as "ci: read, deploy=shop". Throws INVALID_ARGUMENT with the file and the line. */
export function parsePolicy(text: string, file: string): Policy {
  const policy = new Map<string, Rights>();
  for (const [index, rawLine] of text.split("\n").entries()) {
    const fail = (why: string) => invalidArgument(`${file}:${index + 1}: ${why}`);
    const line = rawLine.replace(/#.*/s, "").replaceAll(/\s+/g, " ").trim().normalize();
    if (line === "") continue;
    const colon = line.indexOf(":");
    if (colon < 0) throw fail('write a name, a colon and the rights, as in "alice: read"');
    const user = line.slice(0, colon).trim();
    if (!isUserName(user)) throw fail(`a name has ${userNameRule}`);
    if (policy.has(user)) throw fail(`${user} is listed twice; put all rights on one line`);
    try {
      policy.set(user, new Set(parseRights(line.slice(colon + 1))));
    } catch (error) {
      throw fail(errorMessage(error));
    }
  }
  return policy;
}

/** The stacks that these rights allow to deploy. A name may end in *. */
export function deployableStacks(rights: Iterable<string>): string[] {
  return [...rights].flatMap((right) => /^deploy=(.*)/.exec(right)?.[1] ?? []);
}

/** The stacks that `read=STACK` rights name. A name may end in *. */
export function readOnlyStacks(rights: Iterable<string>): string[] {
  return [...rights].flatMap((right) => /^read=(.*)/.exec(right)?.[1] ?? []);
}
