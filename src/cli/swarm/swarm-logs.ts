import {
  collectorCaLabel,
  collectorIn,
  collectorLabel,
  parseCollector,
} from "../../api/syntax/log-collector.ts";
import type { Labels } from "../../api/syntax/service-labels.ts";
import { invalidArgument } from "../../base/errors.ts";
import { readFlagFile } from "../../base/flag-file.ts";
import { requireSkepd } from "../../client/connection/require-skepd.ts";
import { invalid } from "../../project/values/values.ts";
import type { Session } from "../session.ts";

export interface CollectorFlags {
  readonly logCollector?: string;
  readonly logCollectorCa?: string;
}

/** Applies the log collector flags to the swarm's labels. Throws if the daemon is dockerd, which would ignore them. */
export async function withCollector(
  { client }: Session,
  labels: Labels,
  { logCollector, logCollectorCa }: CollectorFlags,
): Promise<Labels> {
  if (logCollector === undefined && logCollectorCa === undefined) return labels;
  const before = collectorIn(labels);
  const address = logCollector ?? before?.address ?? "off";
  const hasTls =
    address !== "off" && parseCollector(address, "--log-collector").protocol === "tcp+tls";
  const ca = logCollectorCa === undefined ? before?.ca : await readCa(logCollectorCa);
  if (logCollectorCa !== undefined && !hasTls) {
    const text = "--log-collector-ca needs --log-collector tls://HOST[:PORT]";
    throw invalidArgument(text);
  }
  await requireSkepd(client, "--log-collector");
  return { ...labels, [collectorLabel]: address, [collectorCaLabel]: hasTls ? (ca ?? "") : "" };
}

async function readCa(path: string): Promise<string> {
  if (path === "off") return "";
  const pem = await readFlagFile("--log-collector-ca", path);
  if (pem === "") throw invalid("--log-collector-ca", path, "a file with PEM certificates");
  return pem;
}
