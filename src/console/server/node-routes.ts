import { removeNode, updateNode } from "../../operations/nodes/update-node.ts";
import { parseChoice, parseLabels } from "../../project/values/values.ts";
import { flagField, optionalField, textField } from "./fields.ts";
import type { JsonRoute } from "./route.ts";
import { answersOf, previewOrRun } from "./run-operation.ts";

/** The changes of the node `id`. A drain does not wait, because the node's page shows what is left. */
export const nodeRoutes: Readonly<Record<string, JsonRoute>> = {
  "/console/node/update": async ({ session, body }) => {
    const texts = (name: string) => optionalField(body, name, () => [textField(body, name)]) ?? [];
    const choice = <T extends string>(name: string, words: readonly T[]) =>
      optionalField(body, name, () => parseChoice(name, textField(body, name), words));
    await updateNode(session, textField(body, "id"), {
      ...answersOf(body),
      availability: choice("availability", ["active", "pause", "drain"] as const),
      role: choice("role", ["worker", "manager"] as const),
      addedLabels: parseLabels("labelAdd", texts("labelAdd")),
      removedLabels: texts("labelRm"),
    });
  },
  "/console/node/drain": async (call) =>
    previewOrRun(call, async (session, options) => {
      const stopBlocked = flagField(call.body, "stopBlocked");
      await updateNode(session, textField(call.body, "id"), {
        ...options,
        availability: "drain",
        stopBlocked,
      });
    }),
  "/console/node/remove": async ({ session, body }) => removeNode(session, textField(body, "id")),
};
