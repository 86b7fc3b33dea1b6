import { createHash } from "node:crypto";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { nodePassword } from "../../../src/platform/backups/manager/repository/passwords.ts";
import { skep } from "../cluster/test-cluster.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { cheapKey } from "./cheap-key.ts";
import { plainRestic } from "./repositories.ts";

/** Gives the swarm a repository in a folder, whose keys open in no time. Skep finds the nodes' key, and adds none. */
export async function setQuickRepository(
  manager: TestDaemon,
): Promise<{ folder: string; passwordFile: string }> {
  const at = (name: string) => join(manager.host.stateDir, name);
  const [folder, passwordFile] = [at("repository"), at("password")];
  const restic = (...args: string[]) => plainRestic(folder, passwordFile, ...args);
  const password = Buffer.from("password");
  writeFileSync(passwordFile, password);
  await restic("init");
  const ownerKey = replaceKey(folder, password);
  const { id } = JSON.parse(await restic("cat", "config"));
  const ofNodes = Buffer.from(await nodePassword(password, id));
  writeFileSync(at("node-password"), ofNodes);
  await restic("key", "add", "--user=skep-nodes", `--new-password-file=${at("node-password")}`);
  replaceKey(folder, ofNodes, ownerKey);
  await skep(manager, "secret", "create", "restic", passwordFile);
  await skep(manager, "swarm", "repository", "set", folder, "--password-secret=restic");
  return { folder, passwordFile };
}

// Returns the name of the new key.
function replaceKey(folder: string, password: Buffer, except = ""): string {
  const keys = join(folder, "keys");
  const file = join(keys, readdirSync(keys).find((name) => name !== except) ?? "");
  const key = cheapKey(readFileSync(file), password);
  const name = createHash("sha256").update(key).digest("hex");
  writeFileSync(join(keys, name), key);
  rmSync(file);
  return name;
}
