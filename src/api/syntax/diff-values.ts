/** What is shown in place of a value that may be a password. */
export const hiddenValue = "(hidden)";

/** Skep's and Docker's own labels are settings, such as routes. They name secrets, but contain none. */
export function isSettingLabel(key: string): boolean {
  return /^(skep|com\.docker\.stack)\./.test(key);
}

// A diff has one line for each field, with the values as JSON.
const freeText =
  /^( *[-+~] (?:[A-Z].*?\.)??(?:(Env|Labels|Options|DriverOpts)\[(.*?)\]|Args|Command|Test)): ["[]/s;

/** Pure: whether `withoutValues` hides the value of this field. */
export function mayBePassword(field: string): boolean {
  const [found, , map, key = ""] = freeText.exec(`~ ${field}: "`) ?? [];
  return found !== undefined && !(map === "Labels" && isSettingLabel(key));
}

/**
 * Pure: a diff of specs without the values of variables, commands, health checks, labels and options of drivers. It
 * hides all of them, because nobody knows which parts of the old spec came from an env file.
 */
export function withoutValues(diff: string): string {
  return diff.replace(/[^\n]+/g, (line) => {
    const [, field, map, key = ""] = freeText.exec(line) ?? [];
    if (field === undefined || (map === "Labels" && isSettingLabel(key))) return line;
    return `${field}: ${hiddenValue}`;
  });
}
