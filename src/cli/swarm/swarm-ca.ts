import { createHash } from "node:crypto";
import type { Command } from "commander";
import type { NodeJson } from "../../api/wire/node.ts";
import type { ExternalCaJson, SwarmJson, SwarmSpecJson } from "../../api/wire/swarm.ts";
import { cleanPem } from "../../base/decode-text.ts";
import { readFlagFile } from "../../base/flag-file.ts";
import { pause } from "../../operations/pause.ts";
import { invalid, parseDuration, parseEntries } from "../../project/values/values.ts";
import { collect, type OpenSession, type Session, type WaitFlags } from "../session.ts";
import { updateSwarm } from "./swarm-settings.ts";

export const externalCaHelp =
  "external CA that signs certificates: protocol=cfssl,url=https://…[,cacert=FILE]";

/** Flags that choose who signs the certificates of nodes. */
export interface CaFlags {
  caCert?: string;
  caKey?: string;
  externalCa?: string[];
  certExpiry?: string;
}

interface CaOptions extends CaFlags, WaitFlags {
  rotate?: boolean;
}

const pollMs = 200;

/** Adds `skep swarm ca` */
export function addCaCommand(swarm: Command, open: OpenSession): void {
  swarm
    .command("ca")
    .description("Show the swarm's root certificate, or rotate it")
    .option("--rotate", "replace the root certificate by a new one, or by that of --ca-cert")
    .option("--ca-cert <file>", "PEM file with the new root certificate")
    .option("--ca-key <file>", "PEM file with the key of the root certificate")
    .option("--cert-expiry <duration>", "validity period of node certificates")
    .option("--external-ca <spec>", externalCaHelp, collect)
    .option("-d, --detach", "do not wait until every node has a new certificate")
    .option("-q, --quiet", "do not show progress")
    .action(async (options: CaOptions) => ca(open(), options));
}

async function ca(session: Session, options: CaOptions): Promise<void> {
  if (options.rotate !== true) {
    for (const [flag, value] of Object.entries({
      "--ca-cert": options.caCert,
      "--ca-key": options.caKey,
      "--cert-expiry": options.certExpiry,
      "--external-ca": options.externalCa,
    })) {
      if (value !== undefined) {
        throw new Error(`\`${flag}\` flag requires the \`--rotate\` flag to update the CA`);
      }
    }
    showRoot(session, await session.client.swarm.inspect());
    return;
  }
  if (options.externalCa !== undefined && options.caCert === undefined) {
    throw new Error(
      "--external-ca requires --ca-cert, the root certificate that it signs for; to keep the current root, use `skep swarm update --external-ca`",
    );
  }
  const changes = await readCaFlags(options);
  const swarm = await session.client.swarm.inspect();
  await updateSwarm(session, swarm, rotatedSpec(swarm.Spec, changes));
  if (options.detach === true) return;
  if (!(await waitUntilRotated(session, options.quiet === true))) return;
  showRoot(session, await session.client.swarm.inspect());
}

/** Converts the flags to the API's fields, and reads their files. Each error names its flag. */
export async function readCaFlags(flags: CaFlags): Promise<Partial<SwarmSpecJson["CAConfig"]>> {
  if (flags.caKey !== undefined && flags.caCert === undefined) {
    throw new Error("--ca-key requires --ca-cert, the root certificate of that key");
  }
  if (flags.caCert !== undefined && flags.caKey === undefined && flags.externalCa === undefined) {
    throw new Error(
      "--ca-cert requires --ca-key or --external-ca, to sign certificates with that root",
    );
  }
  const { caCert, caKey, certExpiry, externalCa } = flags;
  const config: Partial<SwarmSpecJson["CAConfig"]> = {};
  if (caCert !== undefined) {
    config.SigningCACert = await readFlagFile("--ca-cert", caCert);
    config.SigningCAKey = caKey === undefined ? "" : await readFlagFile("--ca-key", caKey);
  }
  if (certExpiry !== undefined) config.NodeCertExpiry = parseDuration("--cert-expiry", certExpiry);
  if (externalCa) config.ExternalCAs = await Promise.all(externalCa.map(parseExternalCa));
  return config;
}

/** The settings that start a rotation, to the given root certificate or to a new one. */
export function rotatedSpec(
  before: SwarmSpecJson,
  changes: Partial<SwarmSpecJson["CAConfig"]>,
): SwarmSpecJson {
  const { ForceRotate = 0, ...config } = before.CAConfig;
  const hasExplicitRoot = (changes.SigningCACert ?? "") !== "";
  return {
    ...before,
    CAConfig: {
      ...config,
      SigningCACert: "",
      ...changes,
      ForceRotate: hasExplicitRoot ? ForceRotate : ForceRotate + 1,
    },
  };
}

async function parseExternalCa(text: string): Promise<ExternalCaJson> {
  const expectedSyntax = "protocol=cfssl,url=https://…[,cacert=FILE]";
  const externalCa: ExternalCaJson = { Protocol: "", URL: "", Options: {}, CACert: "" };
  for (const [key, value] of parseEntries(text)) {
    if (key === "protocol") externalCa.Protocol = value.toLowerCase();
    else if (key === "url") externalCa.URL = value;
    else if (key === "cacert") externalCa.CACert = await readCertificate(value);
    else if (key !== "" && text.includes("="))
      externalCa.Options = { ...externalCa.Options, [key]: value };
    else throw invalid("--external-ca", text, expectedSyntax);
  }
  if (externalCa.Protocol !== "cfssl") throw invalid("--external-ca", text, expectedSyntax);
  if (!externalCa.URL.startsWith("https://")) throw invalid("--external-ca", text, expectedSyntax);
  return externalCa;
}

async function readCertificate(path: string): Promise<string> {
  const text = await readFlagFile("--external-ca cacert", path);
  if (text.includes("-----BEGIN CERTIFICATE-----")) return cleanPem(text);
  throw invalid("--external-ca cacert", path, "a PEM file with a certificate");
}

function showRoot(session: Session, { TLSInfo }: SwarmJson): void {
  const root = TLSInfo.TrustRoot ?? "";
  if (root === "") throw new Error("No CA information available");
  session.print(root.trimEnd());
}

/** Waits for the end of the rotation and prints its progress. Resolves with false after Ctrl-C. */
async function waitUntilRotated(session: Session, isQuiet: boolean): Promise<boolean> {
  let last = "";
  for (;;) {
    const swarm = await session.client.swarm.inspect();
    const nodes = await session.client.nodes.list();
    const text = progressText(swarm, nodes);
    if (text !== last && !isQuiet) session.print(text);
    last = text;
    if (!swarm.RootRotationInProgress) return true;
    if (!(await pause(session.interrupted, pollMs))) {
      session.print("Operation continuing in background.");
      session.print("Use `skep swarm ca` to see when the root certificate has changed.");
      return false;
    }
  }
}

/** The number of nodes with a certificate from the new root, and the nodes that are not available. */
export function progressText(
  { TLSInfo, RootRotationInProgress }: Pick<SwarmJson, "TLSInfo" | "RootRotationInProgress">,
  nodes: readonly NodeJson[],
): string {
  const isRotated = ({ Description: { TLSInfo: nodeInfo } }: NodeJson): boolean =>
    nodeInfo?.CertIssuerPublicKey === TLSInfo.CertIssuerPublicKey &&
    nodeInfo?.CertIssuerSubject === TLSInfo.CertIssuerSubject;
  const absent = nodes.filter((node) => !isRotated(node) && node.Status.State !== "ready");
  const names = absent.map(({ ID, Description: { Hostname } }) => Hostname ?? ID);
  const waiting = names.length > 0 ? `; waiting for ${names.join(", ")} to become available` : "";
  const count = nodes.filter(isRotated).length;
  const digest = createHash("sha256")
    .update(TLSInfo.TrustRoot ?? "")
    .digest("hex");
  const outcome = RootRotationInProgress ? waiting : `; root sha256:${digest}`;
  return `rotated TLS certificates: ${count}/${nodes.length} nodes${outcome}`;
}
