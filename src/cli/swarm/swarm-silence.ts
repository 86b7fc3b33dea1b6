import type { Command } from "commander";
import { clausesOf } from "../../base/message-layout.ts";
import { hasStatus } from "../../client/routes/api-error.ts";
import type { ObjectKind } from "../../operations/stacks/object-names.ts";
import { listVolumes } from "../../operations/stacks/volume-calls.ts";
import { parseDuration } from "../../project/values/values.ts";
import { suggestNames } from "../project/name-suggestions.ts";
import { fullServiceNames, fullVolumeNames, serviceStacks } from "../project/short-names.ts";
import type { OpenSession, Session } from "../session.ts";

interface SilenceFlags {
  readonly kind?: string;
  readonly for?: string;
  readonly evenIfWorse?: boolean;
}

const nameHelp = "the name of a node, service, volume, site or stack (default: any)";
const kindHelp = 'a kind of problem, as "skep status" shows it (default: any)';
const kinds: readonly ObjectKind[] = ["node", "stack", "service", "volume", "route"];

/** Adds `skep swarm silence` and `unsilence`. */
export function addSilenceCommands(swarm: Command, open: OpenSession): void {
  swarm
    .command("silence")
    .description("Send no alerts about some problems for a while")
    .argument("[name]", nameHelp)
    .option("--kind <kind>", kindHelp)
    .option("--for <duration>", "how long the silence lasts, at most 30d (default: 1h)")
    .option("--even-if-worse", "stay silent if the problems get worse or cause an outage")
    .action(
      async (
        name: string | undefined,
        { kind: Kind, for: time = "1h", evenIfWorse: EvenIfWorse }: SilenceFlags,
      ) => {
        const For = parseDuration("--for", time);
        const session = open();
        const Name = name && (await fullNameOf(session, name));
        const { Problems, Silences } = await session.client.swarm.silence({
          Kind,
          Name,
          For,
          EvenIfWorse,
        });
        if (Name && Problems.length === 0 && !(await isKnown(session, Name)))
          session.warn(
            `no node, service, volume, site or stack is named ${Name} at the moment${await suggestNames(session, [{ name: Name, kinds }])}`,
          );
        session.print(
          `The silence lasts for ${time}. It covers ${Problems.length > 0 ? "these problems:" : "no problem at the moment."}`,
        );
        for (const { Text } of Problems) session.print(`  ${clausesOf(Text)[0]}`);
        // The newest silence comes last. "outage" is the highest severity.
        const coveredSeverity = Silences?.at(-1)?.UpTo ?? "outage";
        if (coveredSeverity !== "outage")
          session.print("If they get worse, an alert is sent, unless you add --even-if-worse.");
      },
    );
  swarm
    .command("unsilence")
    .description("End a silence early")
    .argument("[name]", nameHelp)
    .option("--kind <kind>", kindHelp)
    .action(async (name: string | undefined, { kind: Kind }: { kind?: string }) => {
      const session = open();
      const Name = name && (await fullNameOf(session, name));
      const end = (target: string | undefined) =>
        session.client.swarm.unsilence({ Kind, Name: target });
      // Fall back to the name as typed, which is what a silence stores if nothing matched it at the time.
      await end(Name).catch((error: unknown) =>
        Name !== name && hasStatus(error, 404) ? end(name) : Promise.reject(error),
      );
      session.print("The silence has ended.");
    });
}

/** Expands the short name of one of the project's services or volumes. */
async function fullNameOf(session: Session, name: string): Promise<string> {
  if (await isKnown(session, name)) return name;
  const services = await fullServiceNames(() => session, [name], {});
  return (await fullVolumeNames(() => session, services, {}))[0] ?? name;
}

async function isKnown(session: Session, name: string): Promise<boolean> {
  const [services, nodes, volumes, { Routes }] = await Promise.all([
    serviceStacks(session),
    session.client.nodes.list(),
    listVolumes(session, {}),
    session.client.routes.list(),
  ]);
  return [
    ...services.keys(),
    ...services.values(),
    ...nodes.map(({ Description }) => Description.Hostname),
    ...volumes.map(({ ID }) => ID),
    ...Routes.map(({ Host }) => Host),
  ].includes(name);
}
