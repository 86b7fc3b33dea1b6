import assert from "node:assert/strict";
import type { ServiceJson } from "../../../../src/api/wire/service.ts";
import type { Reply } from "../answers/clients.ts";
import { checkCancelled } from "./oracle.ts";
import type { Deploy, Rollback } from "./scenario.ts";
import type { Team } from "./team.ts";

/** The refusals that the manual lists. */
const impossible =
  /keeps no good release|no release \d+|has failed|no revision|no earlier|not have a previous/;

/** Rolls the stack or a service back, and answers a refusal if the user insists. */
export async function rollBack(
  team: Team,
  action: Rollback,
  accept: readonly string[] = [],
): Promise<void> {
  const hasFlag = action.restores && !["console", "api", "docker"].includes(action.via);
  const restores = hasFlag || accept.length > 0;
  const reply = await sendRollback(team, action, hasFlag, accept);
  const rollsBack = /service|docker/.test(action.via) ? "service" : "stack";
  await team.check(reply, { restores, rollsBack });
  // An earlier version of a config knows only the checkouts that had deployed it by then.
  if (rollsBack === "stack" && !reply.hasFailed)
    for (const user of ["colleague", "ci"] as const) team.checkouts[user].becomeNewFor("site");
  if (!reply.hasFailed) team.events.push(restores ? "restored" : `rollback: ${action.via}`);
  else if (reply.names.length === 0)
    assert.match(reply.text, impossible, `a sound rollback fails: ${reply.text}`);
  else {
    const isExpected = !restores && reply.names.every((name) => name.startsWith("restore:"));
    assert.ok(isExpected, `a rollback asks needlessly: ${reply.names}`);
    team.events.push("restore:");
    if (action.insists) await rollBack(team, action, reply.names);
  }
}

/** Cancels the release whose migration hangs. */
export async function cancelRelease(team: Team, { cancel }: Deploy): Promise<Reply> {
  const [{ clients }, number] = [team, await team.newestRelease()];
  const reply = await {
    "--cancel": () => clients.skep("owner", `rollback shop --cancel ${number}`),
    rollback: () => clients.skep("owner", "rollback shop"),
    console: () => clients.undo(number),
    api: () => clients.page("/stacks/shop/cancel", {}, []),
  }[cancel ?? "--cancel"]();
  assert.ok(!reply.hasFailed, `a sound cancel fails: ${reply.text}`);
  await team.until(() => !team.isReleasing);
  checkCancelled(team.programs.containers);
  team.events.push(`cancel: ${cancel}`);
  return reply;
}

async function sendRollback(
  team: Team,
  { via, service, back }: Rollback,
  restores: boolean,
  accept: readonly string[],
): Promise<Reply> {
  const { clients, ground } = team;
  const flags = [
    ...(restores ? ["--restore-values"] : []),
    ...accept.map((name) => `--accept ${name}`),
  ];
  const skep = (line: string) => clients.skep("owner", [line, ...flags].join(" "));
  const release = Math.max(1, (await team.newestRelease()) - back);
  switch (via) {
    case "skep":
      return await skep("rollback shop");
    case "--to":
      return await skep(`rollback shop --to ${release}`);
    case "console":
      return await clients.rollBack(release, accept);
    case "api":
      return await clients.page("/stacks/shop/rollback", {}, accept);
    case "service":
      return await skep(`service rollback shop_${service}`);
    case "service --to": {
      const { output } = await ground.skep(
        "owner",
        `service history shop_${service} --format {{.Revision}}`,
      );
      return await skep(`service rollback shop_${service} --to ${output.split("\n")[back] ?? 1}`);
    }
    case "docker": {
      const { ID, Spec, Version } = await ground.get<ServiceJson>(`/services/shop_${service}`);
      const path = `/services/${ID}/update?version=${Version.Index}&rollback=previous`;
      return await clients.page(path, Spec, accept);
    }
  }
}
