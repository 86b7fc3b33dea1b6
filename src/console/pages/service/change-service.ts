import type { ServiceJson } from "../../../api/wire/service.ts";
import { callConsole } from "../api/client.ts";
import { acceptedIn } from "../components/answers.tsx";

type Change = "scale" | "autoscale" | "image" | "restart" | "rollback";

/** Sends a change of a service, with the findings that the user has accepted in the dialog's `fields`. */
export function changeService(
  { ID }: ServiceJson,
  change: Change,
  fields: FormData,
  options: object = {},
): Promise<unknown> {
  return callConsole(`/console/service/${change}`, {
    ...options,
    id: ID,
    accept: acceptedIn(fields),
  });
}
