import type { Command } from "commander";
import type { AdoptionItemJson, AdoptionLineJson } from "../../api/wire/adoption.ts";
import { linesOf } from "../../client/connection/lines-of.ts";
import type { OpenSession, Session } from "../session.ts";
import { itemText, nextStep } from "./adopt-texts.ts";

/** Adds `skep adopt`. */
export function addAdoptCommand(program: Command, open: OpenSession): void {
  program
    .command("adopt")
    .description("Copy a Compose project or a stack from the Docker on the nodes' hosts")
    .argument("<name>")
    .option("--secrets", "also copy external secrets, out of Docker's running containers")
    .action((name: string, { secrets = false }) => adopt(open(), name, secrets));
}

async function adopt(session: Session, name: string, secrets: boolean): Promise<void> {
  const resumeHint = `run "skep adopt ${name}" again to continue`;
  session.setUnfinished?.(resumeHint);
  const response = await session.client.swarm.adopt({ name, secrets, signal: session.interrupted });
  // Keyed by display text, so that each item is printed once. Failures are reported together at the end.
  const items = new Map<string, AdoptionItemJson>();
  for await (const line of linesOf(response)) {
    const { Status, Item, Done, Error: error } = JSON.parse(line) as AdoptionLineJson;
    if (error !== undefined) throw new Error(`${error}; ${resumeHint}`);
    if (Status !== undefined) session.print(Status);
    if (Item !== undefined && !items.has(itemText(Item))) {
      const text = itemText(Item);
      items.set(text, Item);
      if (Item.Outcome === "warning") session.warn(text);
      else if (Item.Outcome !== "failed") session.print(text);
    }
    if (Done === undefined) continue;
    const failures = [...items.values()].filter(({ Outcome }) => Outcome === "failed");
    if (failures.length > 0) {
      throw new Error([`${name} is not adopted whole:`, ...failures.map(itemText)].join("\n  "));
    }
    session.print(nextStep(name, Done.Kind, [...items.values()]));
    return;
  }
  throw new Error(`the adoption was interrupted; ${resumeHint}`);
}
