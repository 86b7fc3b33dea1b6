import { hostname, userInfo } from "node:os";

/** Who runs this client, such as "ann@laptop". */
export function clientName(): string {
  try {
    return `${userInfo().username}@${hostname()}`;
  } catch {
    // In a container, the user may have no name.
    return hostname();
  }
}
