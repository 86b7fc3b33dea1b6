import { because } from "../../../../api/syntax/reasons/kinds.ts";
import { ClusterError } from "../../../../base/errors.ts";
import type { RepositoryAccess } from "../../../../gen/skep/RepositoryAccess.ts";
import type { RepositorySpec } from "../../../../gen/skep/RepositorySpec.ts";
import { resolve } from "../../../../manager/common/resolve.ts";
import { checkInteger, invalid } from "../../../../model/common-checks.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { durationMs, toDuration } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { defaultSwarmIntervalMs } from "../../model/swarm-interval.ts";
import { keyText, parseHostKeys, parseLocation } from "../../restic/access.ts";
import { passwordOf } from "./passwords.ts";

/** Maps each credential field of `RepositoryAccess` to the spec field that names its secret. */
export const secretFields = {
  password: "passwordSecret",
  s3AccessKey: "s3AccessKeySecret",
  s3SecretKey: "s3SecretKeySecret",
  s3Ca: "s3CaSecret",
  sftpKey: "sftpKeySecret",
} as const;

export type SecretKind = keyof typeof secretFields;

export const secretKinds = Object.keys(secretFields) as SecretKind[];

const hourMs = 3_600_000;
const defaultKeepDays = 30;
const hostKeysMax = 16;
/** Applies to SSH host keys, and to the keys passed in restic's environment. */
const keyLengthMax = 4096;

/**
 * Validates a repository spec, applies defaults, and resolves its secrets to their names and ids. Throws
 * INVALID_ARGUMENT, or NOT_FOUND for a missing secret.
 */
export function completeSpec(
  view: StoreView,
  input: RepositorySpec,
): { spec: RepositorySpec; secretIds: string[] } {
  const intervalMs = durationMs(input.clusterInterval, defaultSwarmIntervalMs(input));
  if (intervalMs < 60_000 || intervalMs > 30 * 24 * hourMs) {
    throw invalid("--swarm-interval", "choose a time from 1m to 720h");
  }
  const clusterKeepDays = input.clusterKeepDays || defaultKeepDays;
  checkInteger("--swarm-keep-days", clusterKeepDays, 1, 3650);
  const sftpHostKeys = parseHostKeys(input.sftpHostKeys.join("\n"));
  const spec = {
    ...input,
    sftpHostKeys,
    clusterInterval: toDuration(intervalMs),
    hasExactInterval: true,
    clusterKeepDays,
  };
  const secretIds: string[] = [];
  for (const field of Object.values(secretFields).filter((name) => input[name] !== "")) {
    const secret = resolve(view, "secret", input[field]);
    spec[field] = nameOf(secret);
    if (secret.spec?.templating?.name) {
      throw invalid(`secret ${spec[field]}`, "it is a template; name a plain secret");
    }
    secretIds.push(secret.id);
  }
  return { spec, secretIds };
}

/**
 * Checks that exactly the credentials for the repository's type are set. `suffix` completes the flag names in error
 * messages. Throws INVALID_ARGUMENT.
 */
export function checkAccess(access: RepositoryAccess, suffix: "secret" | "file"): void {
  const { kind } = parseLocation(access.location);
  // The repository type, the flag, its value, and whether that type requires it.
  const rows = [
    ["s3", `--s3-access-key-${suffix}`, access.s3AccessKey, true],
    ["s3", `--s3-secret-key-${suffix}`, access.s3SecretKey, true],
    ["s3", `--s3-ca-${suffix}`, access.s3Ca, false],
    ["s3", "--s3-region", access.s3Region, false],
    ["sftp", `--sftp-key-${suffix}`, access.sftpKey, true],
    ["sftp", "--sftp-host-key", access.sftpHostKeys.join("\n"), true],
  ] as const;
  if (passwordOf(access.password).length === 0) {
    throw invalid(`--password-${suffix}`, "the repository needs a password that is not empty");
  }
  for (const [forKind, flag, value, isNeeded] of rows) {
    const text = typeof value === "string" ? value : keyText(value, flag);
    const name = `an ${forKind.toUpperCase()} repository`;
    if (forKind !== kind && value.length > 0)
      throw invalid(flag, `only ${name} has it; leave it out`);
    if (forKind !== kind || (value.length === 0 && !isNeeded)) continue;
    if (text === "") throw invalid(flag, `${name} needs it`);
    const problem = problemOf(flag, text);
    if (problem !== undefined) throw invalid(flag, problem);
  }
}

/** Throws INVALID_ARGUMENT if the cluster's repository needs the secret with this name. */
export function checkNotForRepository(view: StoreView, name: string): void {
  const spec = view.cluster()?.repository?.spec;
  if (!Object.values(secretFields).some((field) => spec?.[field] === name)) return;
  const text = `secret '${name}' is in use by the repository for backups: name another one with "skep swarm repository set", or unset the repository`;
  throw new ClusterError("INVALID_ARGUMENT", text, because("in-use"));
}

function problemOf(flag: string, text: string): string | undefined {
  if (flag.startsWith("--s3-ca")) {
    return text.includes("-----BEGIN CERTIFICATE-----") ? undefined : "give a certificate as PEM";
  }
  if (flag.startsWith("--sftp-key")) {
    return /PRIVATE KEY-----/.test(text)
      ? undefined
      : "give a private key of ssh, without a passphrase";
  }
  if (flag === "--sftp-host-key") {
    const keys = text.split("\n");
    const fits = keys.length <= hostKeysMax && keys.every((key) => key.length <= keyLengthMax);
    return fits
      ? undefined
      : `give at most ${hostKeysMax} keys of at most ${keyLengthMax} characters`;
  }
  return /^[!-~]+$/.test(text) && text.length <= keyLengthMax
    ? undefined
    : "give the value alone, as one word";
}
