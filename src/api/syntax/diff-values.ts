/** What is shown in place of a value that may be a password. */
export const hiddenValue = "(hidden)";

/** Skep's and Docker's own labels are settings, such as routes. They name secrets, but contain none. */
export function isSettingLabel(key: string): boolean {
  return /^(skep|com\.docker\.stack)\./.test(key);
}

// Matches the path of a free-text field. Captures the map's name and the key.
const freeTextField =
  /^(?:[A-Z].*?\.)??(?:(Env|Labels|Options|DriverOpts)\[(.*)\]|Args|Command|Test)$/s;

// Matches a diff line for the compose key of such a field, as in `~ environment.KEY: "…"`. Captures the text before the
// colon, and the key of a label.
const freeTextLine = new RegExp(
  `^( *[-+~] (?:${[
    /command|entrypoint|healthcheck\.test|post_start|pre_stop/,
    /(?:environment|logging\.options)\..*?/,
    /(?:networks\..*?|volumes\[.*?\]\.volume)\.driver_opts\..*?/,
    /(?:deploy\.|volumes\[.*?\]\.volume\.)?labels\.(.*?)/,
  ]
    .map(({ source }) => source)
    .join("|")})): ["[]`,
  "s",
);

/** Whether the value of the field with this path may be a password. */
export function mayBePassword(field: string): boolean {
  const [found, map, key = ""] = freeTextField.exec(field) ?? [];
  return found !== undefined && !(map === "Labels" && isSettingLabel(key));
}

/**
 * Masks the values of variables, commands, health checks, labels and driver options in a spec diff. All are masked,
 * because it is unknown which parts of the old spec came from an env file.
 */
export function withoutValues(diff: string): string {
  return diff.replace(/[^\n]+/g, (line) => {
    const [, key, label = ""] = freeTextLine.exec(line) ?? [];
    return key === undefined || isSettingLabel(label) ? line : `${key}: ${hiddenValue}`;
  });
}
