import type { ObjectJson } from "../../api/wire/common.ts";
import { labelLines, outline } from "./outline.ts";

/** A secret or config from `inspect`. Only configs include their data. */
export interface SecretOrConfigJson extends ObjectJson {
  readonly Spec: {
    readonly Name: string;
    readonly Labels?: Record<string, string>;
    readonly Data?: string;
  };
}

/** Formats a secret or config for `inspect --pretty`. */
export function prettySecretOrConfig(object: SecretOrConfigJson): string {
  const head = outline([
    ["ID", object.ID],
    ["Name", object.Spec.Name],
    ["Labels", labelLines(object.Spec.Labels)],
    ["Created at", object.CreatedAt],
    ["Updated at", object.UpdatedAt],
  ]);
  if (object.Spec.Data === undefined) return head;
  return `${head}\nData:\n${Buffer.from(object.Spec.Data, "base64").toString("utf8")}`;
}
