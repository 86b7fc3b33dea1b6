import { useContext, useState } from "preact/hooks";
import type { ConfigJson } from "../../../api/wire/config.ts";
import type { SecretJson } from "../../../api/wire/secret.ts";
import { ignoring } from "../../../client/routes/api-error.ts";
import { api } from "../api/daemon.ts";
import { Allowed } from "../components/allowed.tsx";
import { Dialog } from "../components/dialog.tsx";
import { LoadError } from "../components/load-error.tsx";
import { labelTexts, Tags } from "../components/values.tsx";
import { href } from "../navigation/location.ts";
import { KnownRights } from "../state/use-allowed.ts";
import { usePolled } from "../state/use-polled.ts";
import { ObjectList, type OtherUsers } from "./object-list.tsx";
import { repositoryUses, routesUsing } from "./other-users.ts";

export function SecretsPage() {
  return (
    <ObjectList<SecretJson>
      kind="secret"
      list={api.secrets.list}
      others={useOtherUsers("secret")}
      title="Secrets"
      subtitle="Only the tasks that use a secret can read its value."
      identify={identify}
      columns={{ Labels: labels }}
      isUsedBy={({ Spec }, id, name) =>
        Spec.TaskTemplate.ContainerSpec?.Secrets?.some(
          (secret) => secret.SecretID === id || secret.SecretName === name,
        )
      }
      specOf={dataOf}
    >
      <DataField label="Value" masked />
    </ObjectList>
  );
}

export function ConfigsPage() {
  return (
    <ObjectList<ConfigJson>
      kind="config"
      list={api.configs.list}
      others={useOtherUsers("config")}
      title="Configs"
      subtitle="A config appears as a file in the tasks that use it."
      identify={identify}
      columns={{ Content: (config) => <ContentButton config={config} />, Labels: labels }}
      isUsedBy={({ Spec }, id, name) =>
        Spec.TaskTemplate.ContainerSpec?.Configs?.some(
          (config) => config.ConfigID === id || config.ConfigName === name,
        )
      }
      specOf={dataOf}
    >
      <DataField label="Content" masked={false} />
    </ObjectList>
  );
}

function useOtherUsers(kind: "secret" | "config"): OtherUsers {
  const isAdmin = useContext(KnownRights)?.includes("admin") ?? false;
  const routes = usePolled(api.routes.list, [], 10_000);
  const repository = usePolled(readRepository, [kind === "secret" && isAdmin], 10_000);
  const usersOf = (name: string) => [
    ...routesUsing(kind, name, routes.value?.Routes ?? []).map((route) => ({
      text: `route ${route}`,
      link: href("routes", route),
    })),
    ...(repository.value && repositoryUses(name, repository.value.Spec)
      ? [{ text: "the backup repository", link: href("volumes") }]
      : []),
  ];
  const notes = (
    <>
      <LoadError of={routes} what="The routes" />
      <LoadError of={repository} what="The backup repository" />
      {kind === "secret" && !isAdmin && (
        <p class="hint">Only an administrator sees which secrets the backup repository uses.</p>
      )}
    </>
  );
  return { usersOf, notes };
}

async function readRepository(isNeeded: boolean) {
  // A swarm without a repository answers with 400.
  return isNeeded ? await api.repository.inspect().catch(ignoring(400)) : undefined;
}

// A textarea, because a password input would drop the line breaks of a pasted key. Spell checking is off, since it may
// send the text to a remote service.
function DataField({ label, masked }: { readonly label: string; readonly masked: boolean }) {
  return (
    <label class="field">
      {label}
      <textarea
        name="data"
        class={masked ? "masked" : ""}
        rows={6}
        required
        spellcheck={false}
        autocomplete="off"
        autocapitalize="off"
      />
    </label>
  );
}

function ContentButton({ config: { ID, Spec } }: { readonly config: ConfigJson }) {
  const [open, setOpen] = useState(false);
  return (
    <>
      <Allowed to={["config.read", ID]}>
        <button type="button" onClick={() => setOpen(true)}>
          View
        </button>
      </Allowed>
      {open && (
        <Dialog title={Spec.Name} onClose={() => setOpen(false)}>
          <textarea aria-label="Content" readOnly rows={16} value={textOf(Spec.Data)} />
        </Dialog>
      )}
    </>
  );
}

function identify({ ID, Spec, CreatedAt }: SecretJson | ConfigJson) {
  return { id: ID, name: Spec.Name, created: CreatedAt };
}

function labels({ Spec }: SecretJson | ConfigJson) {
  return <Tags texts={labelTexts(Spec.Labels)} />;
}

function dataOf(fields: FormData): { Data: string } {
  const bytes = new TextEncoder().encode(String(fields.get("data")));
  return { Data: btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join("")) };
}

function textOf(base64: string): string {
  const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
  try {
    return new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    return `(${bytes.length} bytes that are not text)`;
  }
}
