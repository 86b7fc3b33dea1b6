import { readFile } from "node:fs/promises";
import { runCommand, tryCommand } from "../../base/command.ts";
import { failedPrecondition } from "../../base/errors.ts";
import type { IdRange } from "../oci/oci-types.ts";
import { freeRange, type IdMaps, subordinateRanges } from "./id-map.ts";

/** The same user as dockerd's, so that the owners of bind-mounted files stay right after a move from Docker. */
const defaultUser = "dockremap";

/**
 * Finds the ids for a value of `--userns-remap`: USER or USER:GROUP by name or number, or "default", whose user is
 * created if needed. Throws FAILED_PRECONDITION when the host has no ranges for it.
 */
export async function findIdMaps(setting: string): Promise<IdMaps> {
  if (setting === "default") await ensureDefaultUser();
  const [user = "", group] = setting === "default" ? [defaultUser] : setting.split(":");
  const userNames = await namesOf("passwd", user);
  const groupNames = group === undefined ? userNames : await namesOf("group", group);
  return { uids: await rangesOf("subuid", userNames), gids: await rangesOf("subgid", groupNames) };
}

// An entry in /etc/subuid begins with either the name or the number.
async function namesOf(database: "passwd" | "group", key: string): Promise<string[]> {
  const [name, , id] = (await tryCommand("getent", [database, key])).stdout.split(":");
  return name !== undefined && id !== undefined ? [name, id] : [key];
}

async function rangesOf(file: string, owners: readonly string[]): Promise<IdRange[]> {
  const text = await readEtc(file);
  const ranges = subordinateRanges(text, owners);
  if (ranges.length > 0) return ranges;
  throw failedPrecondition(
    `--userns-remap: /etc/${file} has no range for ${owners[0]}; add one with "usermod --add-${file}s ${freeRange(text)} ${owners[0]}"`,
  );
}

async function ensureDefaultUser(): Promise<void> {
  if ((await tryCommand("getent", ["passwd", defaultUser])).exitCode !== 0) {
    await runCommand("useradd", [
      "--system",
      "--no-log-init",
      "--shell",
      "/bin/false",
      defaultUser,
    ]);
  }
  const owners = await namesOf("passwd", defaultUser);
  for (const file of ["subuid", "subgid"]) {
    const text = await readEtc(file);
    if (subordinateRanges(text, owners).length > 0) continue;
    await runCommand("usermod", [`--add-${file}s`, freeRange(text), defaultUser]);
  }
}

function readEtc(file: string): Promise<string> {
  return readFile(`/etc/${file}`, "utf8").catch(() => "");
}
