import { spawn } from "node:child_process";
import { stat } from "node:fs/promises";
import { invalidArgument } from "../../base/errors.ts";

// The agent ends when the standard input closes, so also when this program is killed. Reading keys from the standard
// input lets ssh-add take those that others may read, as they are in many pipelines.
const agentScript = `trap 'kill $SSH_AGENT_PID' EXIT
for key; do ssh-add -q - < "$key" || exit; done
echo "$SSH_AUTH_SOCK"; read -r _`;

/**
 * Finds the socket for each "ID" or "ID=PATH[,PATH]". A path is an agent's socket or a key; keys get an agent of their
 * own, which ends with `ended`. Throws INVALID_ARGUMENT.
 */
export async function openAgents(
  texts: readonly string[],
  ended: AbortSignal,
): Promise<Map<string, string>> {
  const sockets = new Map<string, string>();
  for (const text of texts) {
    const refusal = (why: string) => invalidArgument(`ssh "${text}": ${why}`);
    const [, id = "", written] = /^([^=]*)(?:=(.*))?$/s.exec(text) ?? [];
    const paths = (written || process.env["SSH_AUTH_SOCK"] || "").split(",");
    const [first = ""] = paths;
    if (id === "") throw refusal("it must be ID or ID=PATH, as in default=$HOME/.ssh/id_ed25519");
    if (first === "")
      throw refusal(`SSH_AUTH_SOCK is not set; start ssh-agent, or write ${id}=KEY`);
    const found = await Promise.all(paths.map((path) => stat(path).catch(() => undefined)));
    const missing = paths.find((_, index) => found[index] === undefined);
    if (missing !== undefined) throw refusal(`${missing} does not exist`);
    if (paths.length === 1 && found[0]?.isSocket()) sockets.set(id, first);
    else {
      const socket = await agentWith(paths, ended).catch((error: Error) => {
        throw refusal(`cannot load the keys with ssh-agent and ssh-add: ${error.message}`);
      });
      sockets.set(id, socket);
    }
  }
  return sockets;
}

function agentWith(keys: readonly string[], ended: AbortSignal): Promise<string> {
  const child = spawn("ssh-agent", ["sh", "-c", agentScript, "sh", ...keys]);
  ended.addEventListener("abort", () => child.stdin.destroy(), { once: true });
  let message = "";
  child.stderr.on("data", (chunk) => {
    message += chunk;
  });
  return new Promise((resolve, reject) => {
    child.stdout.once("data", (line) => resolve(String(line).trim()));
    child
      .on("error", reject)
      .on("close", () => reject(new Error(message.trim() || "it has failed")));
  });
}
