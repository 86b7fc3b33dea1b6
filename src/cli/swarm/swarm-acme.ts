import type { Command } from "commander";
import type { AcmeJson, AcmeSetJson } from "../../api/wire/swarm-acme.ts";
import { cleanPem } from "../../base/decode-text.ts";
import { ClusterError, invalidArgument } from "../../base/errors.ts";
import { readFlagFile } from "../../base/flag-file.ts";
import { adaptivePollDelay } from "../../operations/pause.ts";
import { invalid } from "../../project/values/values.ts";
import { jsonOption } from "../output/json-option.ts";
import { formatSummary } from "../output/summary.ts";
import { collect, type OpenSession, type Session } from "../session.ts";

interface SetOptions {
  agreeTerms?: boolean;
  directory?: string;
  email?: string;
  ca?: string;
  skipNameCheck?: boolean;
  nameCheck?: boolean;
  dnsHook?: string | false;
  dnsDomain?: string[];
  dnsResolver?: string;
  eabKid?: string;
  eabKeyFile?: string;
}

const letsEncrypt = "https://acme-v02.api.letsencrypt.org/directory";
/** Longer than the leader's own timeout for the ACME server. */
const waitMsMax = 45_000;

/** Adds `skep swarm acme` with its commands, and `skep swarm site-ca`. */
export function addAcmeCommands(swarm: Command, open: OpenSession): void {
  const acme = swarm
    .command("acme")
    .description("Manage the authority from which routes get their certificates");
  acme
    .command("set")
    .description("Turn ACME on, or change the given parts of its setting")
    .option("--agree-terms", "agree to the authority's terms of service")
    .option("--directory <url>", "URL of the authority's ACME directory (default: Let's Encrypt)")
    .option("--email <address>", "address at which the authority can reach you")
    .option("--ca <file>", "root certificate of a private authority's HTTPS server")
    .option(
      "--skip-name-check",
      "order certificates without checking that their names point to the swarm",
    )
    .option("--name-check", "check names again before they are ordered")
    .option(
      "--dns-hook <service>",
      "validate names with DNS-01, with this service to set the records",
    )
    .option("--no-dns-hook", "validate all names with HTTP-01 again")
    .option(
      "--dns-domain <domain>",
      'use the hook only for this domain and the names below it, or for "all"',
      collect,
    )
    .option(
      "--dns-resolver <address>",
      'resolver that sees the zones as the authority does, or "host"',
    )
    .option("--eab-kid <id>", 'key ID of an external account binding, or "none"')
    .option("--eab-key-file <file>", "file with the HMAC key of that binding")
    .action((options: SetOptions) => set(open(), options));
  acme
    .command("show")
    .description("Show the authority and the swarm's account there")
    .option("--json", "print JSON")
    .addOption(jsonOption())
    .action((options: { json?: boolean }) => show(open(), options));
  acme
    .command("retry")
    .description("Try failed orders again now")
    .action(async () => {
      const session = open();
      await waitForAccount(session, await session.client.acme.retry());
      session.print('Failed orders are tried again. "skep route ls" shows the outcome.');
    });
  acme
    .command("unset")
    .description("Turn ACME off; its certificates are served until they expire")
    .action(async () => {
      const session = open();
      await session.client.acme.unset();
      session.print("ACME is off. The swarm's own CA signs where a certificate is needed.");
    });
  swarm
    .command("site-ca")
    .description("Print the root of the CA that signs for routes without another certificate")
    .option("--rotate", "replace the root and all certificates that it has signed")
    .action(async ({ rotate }: { rotate?: boolean }) => {
      const { client, print } = open();
      const { Certificate } = await (rotate === true
        ? client.acme.rotateSiteCa()
        : client.acme.siteCa());
      print(Certificate.trimEnd());
    });
}

async function set(session: Session, options: SetOptions): Promise<void> {
  const { directory, email, skipNameCheck, nameCheck } = options;
  // An empty value, such as an unset shell variable, must not default to Let's Encrypt.
  if (directory !== undefined && !(/^https:\/\//i.test(directory) && URL.canParse(directory))) {
    throw invalid("--directory", directory, "a URL that begins with https://");
  }
  if (skipNameCheck === true && nameCheck === true) {
    throw invalidArgument("give either --skip-name-check or --name-check");
  }
  const ca =
    options.ca === undefined ? undefined : cleanPem(await readFlagFile("--ca", options.ca));
  if (ca === "") throw invalid("--ca", options.ca ?? "", "a file with a certificate as PEM");
  if (options.dnsHook === "") throw invalid("--dns-hook", "", "the name of a service");
  const binding = await readAccountBinding(options);
  const { Spec: current, DNS } = await session.client.acme.inspect();
  const Directory = directory ? new URL(directory).href : (current?.Directory ?? letsEncrypt);
  const body: AcmeSetJson = {
    Directory,
    Email: email ?? current?.Email ?? "",
    // Drop the custom root certificate when the directory changes.
    CA: ca ?? (Directory === current?.Directory ? current.CA : ""),
    SkipNameCheck: skipNameCheck ?? (nameCheck !== true && current?.SkipNameCheck === true),
    AgreeTerms: options.agreeTerms === true,
    ...dnsOf(options, DNS),
    ...binding,
  };
  const response = await session.client.acme.set(body);
  const { Terms } = await waitForAccount(session, response);
  session.print(`ACME is on: routes get their certificates from ${new URL(Directory).host}.`);
  if (Terms !== "") session.print(`The terms to which you have agreed: ${Terms}`);
}

function dnsOf(
  { dnsHook, dnsDomain, dnsResolver }: SetOptions,
  current: AcmeJson["DNS"],
): Pick<AcmeSetJson, "DNS"> {
  if ((dnsHook ?? dnsDomain ?? dnsResolver) === undefined) return {};
  // --no-dns-hook discards all current DNS settings.
  const base = dnsHook === false ? undefined : current;
  const DNS = {
    Hook: dnsHook || (base?.Hook ?? ""),
    Domains: dnsDomain?.includes("all") ? [] : (dnsDomain ?? base?.Domains ?? []),
    Resolver: dnsResolver === "host" ? "" : (dnsResolver ?? base?.Resolver ?? ""),
  };
  return { DNS };
}

async function readAccountBinding({
  eabKid,
  eabKeyFile,
}: SetOptions): Promise<Pick<AcmeSetJson, "Binding">> {
  if (eabKeyFile === undefined && eabKid === undefined) return {};
  if (eabKeyFile === undefined && eabKid === "none") return { Binding: { KeyID: "", Key: "" } };
  const text =
    eabKeyFile === undefined ? undefined : await readFlagFile("--eab-key-file", eabKeyFile);
  if (text === undefined || !eabKid) {
    throw invalidArgument("give both --eab-kid and --eab-key-file");
  }
  return { Binding: { KeyID: eabKid, Key: text.trim() } };
}

/** Waits until the authority has confirmed the account. Throws UNAVAILABLE if it does not. */
async function waitForAccount(session: Session, first: AcmeJson): Promise<AcmeJson> {
  const pause = adaptivePollDelay(session.interrupted, 100);
  const untilMs = session.now() + waitMsMax;
  let acme = first;
  while (acme.Account === "" && acme.Error === "" && session.now() < untilMs && (await pause())) {
    acme = await session.client.acme.inspect();
  }
  if (acme.Account !== "" && acme.Error === "") return acme;
  const reason = acme.Error || "the authority has not answered yet";
  throw new ClusterError(
    "UNAVAILABLE",
    `ACME is on, but ${reason}\nThe leader keeps trying, and "skep swarm acme show" says how it goes.`,
  );
}

async function show(session: Session, { json }: { json?: boolean }): Promise<void> {
  const acme = await session.client.acme.inspect();
  if (json === true) return session.print(JSON.stringify(acme, undefined, 4));
  if (acme.Spec === null) {
    return session.print('ACME is off. "skep swarm acme set --agree-terms" turns it on.');
  }
  session.print(
    formatSummary([
      ["Directory", acme.Spec.Directory],
      ["Root", acme.Spec.CA === "" ? "public" : "given with --ca"],
      ["Email", acme.Spec.Email],
      ["Name check", acme.Spec.SkipNameCheck ? "off" : "on"],
      ["DNS hook", acme.DNS?.Hook],
      ["DNS domains", acme.DNS && (acme.DNS.Domains.join(", ") || "all")],
      ["DNS resolver", acme.DNS?.Resolver],
      ["Binding", acme.Binding?.KeyID],
      ["Account", acme.Account || "not confirmed yet"],
      ["Terms", acme.Terms],
      ["Failed", acme.Error],
      ["Next attempt", acme.RetryAt?.replace(/\.\d+/, "")], // Without fractional seconds.
    ]),
  );
}
