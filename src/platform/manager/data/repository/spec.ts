import { because } from "../../../../api/syntax/reasons/kinds.ts";
import { ClusterError } from "../../../../base/errors.ts";
import { keyText, parseHostKeys, parseLocation } from "../../../../base/restic/access.ts";
import type { RepositoryAccess } from "../../../../gen/skep/RepositoryAccess.ts";
import type { RepositorySpec } from "../../../../gen/skep/RepositorySpec.ts";
import { resolve } from "../../../../manager/common/resolve.ts";
import { defaultSwarmIntervalMs } from "../../../../model/backups/swarm-interval.ts";
import { checkInteger, invalid } from "../../../../model/common-checks.ts";
import { durationMs, toDuration } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { passwordOf } from "./passwords.ts";

/** The fields of a spec that name secrets, by the fields of the access that hold their data. */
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
/** Of a key that restic gets in its environment, and of a host key. */
const keyLengthMax = 4096;

/**
 * Pure: the spec as it is stored, with defaults and with the exact names of its secrets, and the ids of those. Throws
 * INVALID_ARGUMENT, and NOT_FOUND for a secret.
 */
export function completeSpec(
  view: StoreView,
  given: RepositorySpec,
): { spec: RepositorySpec; secretIds: string[] } {
  const intervalMs = durationMs(given.clusterInterval, defaultSwarmIntervalMs(given));
  if (intervalMs < 60_000 || intervalMs > 30 * 24 * hourMs) {
    throw invalid("--swarm-interval", "choose a time from 1m to 720h");
  }
  const clusterKeepDays = given.clusterKeepDays || defaultKeepDays;
  checkInteger("--swarm-keep-days", clusterKeepDays, 1, 3650);
  const sftpHostKeys = parseHostKeys(given.sftpHostKeys.join("\n"));
  const spec = {
    ...given,
    sftpHostKeys,
    clusterInterval: toDuration(intervalMs),
    hasExactInterval: true,
    clusterKeepDays,
  };
  const secretIds: string[] = [];
  for (const field of Object.values(secretFields).filter((name) => given[name] !== "")) {
    const secret = resolve(view, "secret", given[field]);
    spec[field] = secret.spec?.annotations?.name ?? "";
    if (secret.spec?.templating?.name) {
      throw invalid(`secret ${spec[field]}`, "it is a template; name a plain secret");
    }
    secretIds.push(secret.id);
  }
  return { spec, secretIds };
}

/**
 * Pure: checks that the access has the keys that its kind of location needs, and no others. `suffix` completes the
 * flags in errors. Throws INVALID_ARGUMENT.
 */
export function checkAccess(access: RepositoryAccess, suffix: "secret" | "file"): void {
  const { kind } = parseLocation(access.location);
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
