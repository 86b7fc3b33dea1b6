import { errorMessage } from "../../../base/errors.ts";
import { logIn } from "../api/client.ts";
import { Store } from "../state/store.ts";
import { currentPath, href } from "./location.ts";

/** The path segments of the current URL. */
export const path = new Store(currentPath());

/** The error, if the login key in the URL was rejected. */
export const loginError = new Store<string | undefined>(undefined);

/** The address before a login key replaced it, such as a shared link with its time range. */
let lastHash = "#/";

/** Updates `path` from the URL. A one-time login key in the URL is redeemed and removed from the address bar. */
export async function readAddress(): Promise<void> {
  const key = /^#key=(.*)/.exec(location.hash)?.[1];
  if (key !== undefined) {
    history.replaceState(null, "", lastHash);
    loginError.set(await logIn(key).then(() => undefined, errorMessage));
  }
  // Redirect the timeline's old URL, which may be bookmarked.
  if (currentPath()[0] === "events") history.replaceState(null, "", href("timeline"));
  lastHash = location.hash || "#/";
  path.set(currentPath());
}
