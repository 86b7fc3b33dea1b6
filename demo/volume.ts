import { skep } from "../test/support/cluster/test-cluster.ts";
import type { TestDaemon } from "../test/support/cluster/test-daemon.ts";
import { until } from "../test/support/until.ts";
import type { Narrator } from "./narrator.ts";

const script = 'echo "written on $NODE" >> /data/notes; exec sleep 3600';

/** Drains the node of a task with a volume, and shows that the next task finds the data on another node. */
export async function showVolume(
  { step, say, quote, timed }: Narrator,
  manager: TestDaemon,
): Promise<void> {
  const run = (line: string, ...more: string[]) => skep(manager, ...line.split(" "), ...more);
  const untilNotes = (count: number) =>
    until(`${count} lines in the volume`, 60_000, async () => {
      const text = await run("service exec notes cat /data/notes").catch(() => "");
      return text.split("\n").length > count && text;
    });

  step("a volume follows its task: each task adds the name of its node to a file");
  const flags = "--mount source=notes,target=/data --env NODE={{.Node.Hostname}} --no-healthcheck";
  await run(`service create -d --name notes ${flags} --stop-signal KILL skep-web:1 sh -c`, script);
  const before = await untilNotes(1);
  quote(before);
  const home = before.trim().slice("written on ".length);
  say(`skep node drain --wait ${home}`);
  const after = await timed("until the node was empty, and the task ran elsewhere", async () => {
    await run(`node drain --wait ${home}`);
    return await untilNotes(2);
  });
  if (!after.startsWith(before)) throw new Error(`the volume has lost its first line: ${after}`);
  quote(after);
  quote(await run("volume ls --cluster"));
  await run(`node update --availability active ${home}`);
}
