import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { defined } from "../../base/defined.ts";
import { hasStatus, ignoring } from "../../client/routes/api-error.ts";
import type { Session } from "../session.ts";
import type { ServiceFlags } from "./flags.ts";

type RemovedObjects = Pick<ServiceFlags, "secretRm" | "configRm" | "networkRm">;

/**
 * Replaces the names, IDs and ID prefixes in `--secret-rm`, `--config-rm` and `--network-rm` by the keys under which the
 * spec has those objects. A value that matches nothing in the spec stays as it was typed.
 */
export async function resolveRemovals(
  session: Session,
  { TaskTemplate }: ServiceSpecJson,
  flags: RemovedObjects,
): Promise<RemovedObjects> {
  const { Secrets = [], Configs = [] } = TaskTemplate.ContainerSpec ?? {};
  const secrets = Secrets.map(({ SecretID, SecretName }) => ({ id: SecretID, name: SecretName }));
  const configs = Configs.map(({ ConfigID, ConfigName }) => ({ id: ConfigID, name: ConfigName }));
  const each = (texts: readonly string[] | undefined, find: (text: string) => Promise<string>) =>
    texts && Promise.all(texts.map(find));
  return defined({
    secretRm: await each(flags.secretRm, (text) => fileName(session, "secrets", secrets, text)),
    configRm: await each(flags.configRm, (text) => fileName(session, "configs", configs, text)),
    networkRm: await each(flags.networkRm, async (text) => {
      const { Id, Driver } = await session.client.networks.inspect(text);
      // Each node has its own ID for the host's network, so services refer to it by name.
      const key = Driver === "host" ? "host" : Id;
      return TaskTemplate.Networks?.some(({ Target }) => Target === key) ? key : text;
    }),
  });
}

// Each version of a secret or config has its own ID. The service may use an older version than the one that is listed.
async function fileName(
  { client }: Session,
  kind: "secrets" | "configs",
  used: readonly { readonly id: string | undefined; readonly name: string | undefined }[],
  text: string,
): Promise<string> {
  if (used.some(({ name }) => name === text)) return text;
  try {
    // The daemon is asked first, so that the name of another secret is not taken for an ID prefix.
    const listed = await client[kind].inspect(text).catch(ignoring(404));
    const matching = used.filter(({ id, name }) =>
      listed ? name === listed.Spec.Name : id?.startsWith(text),
    );
    const [name = text, ...others] = new Set(matching.map((file) => file.name));
    return others.length === 0 ? name : text;
  } catch (error) {
    // The prefix is ambiguous, or the user may not read that config.
    if (!hasStatus(error, 400, 403)) throw error;
    return used.find(({ id }) => id === text)?.name ?? text;
  }
}
