import { errorMessage } from "../../base/errors.ts";
import { logIn } from "../api/client.ts";
import { Store } from "../state/store.ts";
import { currentPath, href } from "./location.ts";

/** The parts of the current address. */
export const path = new Store(currentPath());

/** Why the key in the address was refused. */
export const keyProblem = new Store<string | undefined>(undefined);

/** Updates `path`. A key in the address is redeemed, and removed from the address bar. */
export async function readAddress(): Promise<void> {
  const key = /^#key=(.*)/.exec(location.hash)?.[1];
  if (key !== undefined) {
    history.replaceState(null, "", href(...path.value));
    keyProblem.set(await logIn(key).then(() => undefined, errorMessage));
  }
  // Bookmarks may have the timeline's former address.
  if (currentPath()[0] === "events") history.replaceState(null, "", href("timeline"));
  path.set(currentPath());
}
