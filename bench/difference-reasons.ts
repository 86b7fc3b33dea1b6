/**
 * Why the two daemons treat a command differently. The first matching entry applies. Every command with two different
 * exit codes needs one. A command that both refuse needs one only if more than the wording differs.
 */
export const reasons: readonly { readonly command: RegExp; readonly why: string }[] = [
  {
    command: /swarm init .*--cert-expiry/,
    why: "Skep checks the value first; Docker Engine reports the error but has created the swarm",
  },
  {
    command: /--template-driver jinja/,
    why: "Docker Engine accepts any driver, and rejects tasks that use the config later",
  },
  {
    command: /^run .*--privileged/,
    why: "Docker Engine requires all capabilities, which the host of this run lacks; Skep uses the available ones",
  },
  {
    command: /^events .*nonsense/,
    why: "Docker Engine ignores an unknown filter; Skep refuses it",
  },
  {
    command: /^exec .*(nosuchprogram|-w \/nosuch)/,
    why: "Skep has the exit code of Docker Engine 28; the compared version is older",
  },
];
