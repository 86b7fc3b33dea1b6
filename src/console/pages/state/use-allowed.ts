import { createContext } from "preact";
import { useContext } from "preact/hooks";
import { type ActionName, actionsMax } from "../../../api/wire/actions.ts";
import { errorMessage } from "../../../base/errors.ts";
import { api } from "../api/daemon.ts";
import { Store } from "./store.ts";
import { useLoaded } from "./use-polled.ts";

/** An action with the ID or name of its object, as in `["service.scale", id]`. */
export type Permission = readonly [action: ActionName, ...object: (string | number)[]];

/** The user's rights, which the app shell polls. Undefined until they are known. */
export const KnownRights = createContext<readonly string[] | undefined>(undefined);

/** Why the daemon did not answer the last question about actions, if it did not. */
export const allowedError = new Store<string | undefined>(undefined);

/** An answer also depends on the object, such as a service's mounts, so it is asked for again. */
const recheckMs = 15_000;

/** The actions of the request that is about to be sent, and its response. */
let batch: { readonly action: string[]; readonly allowed: Promise<string[]> } | undefined;

/** Whether the daemon's access rules allow an action; undefined until it has answered. */
export function useAllowed(permission: Permission): boolean | undefined {
  const rights = useContext(KnownRights);
  const isAdmin = rights?.includes("admin") ?? false;
  const mustAsk = rights !== undefined && !isAdmin;
  const text = mustAsk ? permission.join(":") : undefined;
  // The rights are an argument, so that an answer for earlier rights is dropped.
  const { value } = useLoaded(ask, [text, String(rights)], "", mustAsk ? recheckMs : undefined);
  return isAdmin || value;
}

// The components of one render share their requests.
async function ask(text: string | undefined, _rights: string): Promise<boolean | undefined> {
  if (text === undefined) return undefined;
  if (batch === undefined || batch.action.length === actionsMax) {
    const action: string[] = [];
    const allowed = new Promise((resolve) => setTimeout(resolve)).then(() => {
      if (batch?.action === action) batch = undefined;
      return api.system.allowedActions({ action });
    });
    void allowed.then(() => undefined, errorMessage).then((error) => allowedError.set(error));
    batch = { action, allowed };
  }
  if (!batch.action.includes(text)) batch.action.push(text);
  return (await batch.allowed).includes(text);
}
