import { spawn } from "node:child_process";
import { stat } from "node:fs/promises";
import { invalidArgument } from "../../base/errors.ts";

// The agent exits when stdin closes, even if this process is killed. Keys are piped through stdin so that ssh-add
// accepts key files readable by others, which are common in CI.
const agentScript = `trap 'kill $SSH_AGENT_PID' EXIT
for key; do ssh-add -q - < "$key" || exit; done
echo "$SSH_AUTH_SOCK"; read -r _`;

/**
 * Resolves each "ID" or "ID=PATH[,PATH]" to an agent socket. A path is either a socket or a private key. Keys are
 * loaded into a temporary agent that exits when `ended` is aborted. Throws INVALID_ARGUMENT.
 */
export async function openAgents(
  texts: readonly string[],
  ended: AbortSignal,
): Promise<Map<string, string>> {
  const sockets = new Map<string, string>();
  for (const text of texts) {
    const invalidSsh = (why: string) => invalidArgument(`ssh "${text}": ${why}`);
    const [, id = "", pathList] = /^([^=]*)(?:=(.*))?$/s.exec(text) ?? [];
    const paths = (pathList || process.env["SSH_AUTH_SOCK"] || "").split(",");
    const [first = ""] = paths;
    if (id === "")
      throw invalidSsh("it must be ID or ID=PATH, as in default=$HOME/.ssh/id_ed25519");
    if (first === "")
      throw invalidSsh(`SSH_AUTH_SOCK is not set; start ssh-agent, or write ${id}=KEY`);
    const stats = await Promise.all(paths.map((path) => stat(path).catch(() => undefined)));
    const missing = paths.find((_, index) => stats[index] === undefined);
    if (missing !== undefined) throw invalidSsh(`${missing} does not exist`);
    if (paths.length === 1 && stats[0]?.isSocket()) sockets.set(id, first);
    else {
      const socket = await startAgent(paths, ended).catch((error: Error) => {
        throw invalidSsh(`cannot load the keys with ssh-agent and ssh-add: ${error.message}`);
      });
      sockets.set(id, socket);
    }
  }
  return sockets;
}

function startAgent(keys: readonly string[], ended: AbortSignal): Promise<string> {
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
