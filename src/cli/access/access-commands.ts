import { isIP } from "node:net";
import { join, resolve } from "node:path";
import type { Command } from "commander";
import { invalid, parseCount } from "../../project/values/values.ts";
import type { OpenSession } from "../session.ts";
import { caDays, ensureCa, issueClient, issueServer } from "./api-certificates.ts";
import { checkUserName } from "./user-name.ts";

/** A DNS name of up to 253 characters, with an optional "*." wildcard prefix. */
const hostNamePattern = /^(\*\.)?\w[\w.-]{0,252}$/;

interface CertificateFlags {
  readonly dir: string;
  readonly days: string;
  readonly out?: string;
}

/** Adds `skep access …` */
export function addAccessCommands(program: Command, open: OpenSession): void {
  const access = program
    .command("access")
    .description("Create certificates for the API, and show your rights");
  const addCertCommand = (usage: string): Command =>
    access
      .command(usage)
      .option("--dir <folder>", "folder of the CA and the daemon's certificate", "/etc/skep/tls")
      .option("--days <number>", "how long the certificate is valid", "365");
  addCertCommand("server-cert <hosts...>")
    .description(
      "Create the daemon's certificate for these names and addresses, and a CA if there is none",
    )
    .action(async (hosts: string[], flags: CertificateFlags) => {
      const [session, folder, days] = [open(), resolve(flags.dir), parseDays(flags.days)];
      const invalidHost = hosts.find((host) => !isIP(host) && !hostNamePattern.test(host));
      if (invalidHost !== undefined)
        throw invalid("<hosts>", invalidHost, "a host name or an IP address");
      if (await ensureCa(folder))
        session.print(`Created a CA. Whoever has ${folder}/ca-key.pem can act as any user.`);
      await issueServer(folder, hosts, days);
      session.print(
        "Created the certificate. Add these settings to /etc/skep/daemon.json, and restart skepd:",
      );
      session.print(JSON.stringify(daemonSettings(folder), null, 2));
    });
  addCertCommand("client-cert <user>")
    .description("Create a folder with the certificate and key of a user")
    .option("--out <folder>", "folder to create (default: the user's name)")
    .action(async (user: string, { dir, days, out = user }: CertificateFlags) => {
      const session = open();
      await issueClient(resolve(dir), resolve(out), checkUserName("<user>", user), parseDays(days));
      session.print(`Created ca.pem, cert.pem and key.pem in ${resolve(out)}.`);
      session.print(`Give ${user} rights with "skep user add", or in the daemon's --access-file.`);
      session.print(
        "Until a daemon has that file or its swarm has a user, every name has all rights.",
      );
    });
  access
    .command("whoami")
    .description("Show your name and rights at the daemon")
    .action(async () => {
      const session = open();
      const { User, Via, Rights } = await session.client.system.whoAmI();
      session.print(`${User} (${Via}): ${Rights.join(", ")}`);
    });
}

function parseDays(text: string): number {
  const days = parseCount("--days", text);
  if (days < 1 || days > caDays) throw invalid("--days", text, `a number from 1 to ${caDays}`);
  return days;
}

function daemonSettings(folder: string): object {
  return {
    hosts: ["unix:///var/run/skep.sock", "tcp://0.0.0.0:2376"],
    tlsverify: true,
    tlscacert: join(folder, "ca.pem"),
    tlscert: join(folder, "server.pem"),
    tlskey: join(folder, "server-key.pem"),
    "access-file": "/etc/skep/access",
  };
}
