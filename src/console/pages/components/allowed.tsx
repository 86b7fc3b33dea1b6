import type { ComponentChildren } from "preact";
import { type Permission, useAllowed } from "../state/use-allowed.ts";

/** Renders its children only if the user's rights allow the action. */
export function Allowed(props: { readonly to: Permission; readonly children: ComponentChildren }) {
  return useAllowed(props.to) ? props.children : null;
}
