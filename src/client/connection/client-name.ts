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

/** The name of the checkout in the folder `top` of this machine. */
export function checkoutName(top: string): string {
  // Each job of CI has another host.
  return `${process.env["CI"] ? "CI" : clientName()}:${top.slice(-200)}`;
}
