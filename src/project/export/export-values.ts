import { privilegeLabels } from "../../api/syntax/privileges/privilege-labels.ts";
import { imageLabel } from "../../api/syntax/stack-label.ts";
import { stackLabel } from "../names.ts";

/** The fields that are neither undefined nor empty; undefined if there are none. */
export function compact(fields: Readonly<Record<string, unknown>>): object | undefined {
  const kept = Object.entries(fields).filter(([, value]) =>
    typeof value === "object"
      ? Object.keys(value ?? {}).length > 0
      : value !== undefined && value !== "",
  );
  return kept.length === 0 ? undefined : Object.fromEntries(kept);
}

/** The value, or undefined if it is the default. */
export function unless<T>(usual: T, value: T | undefined): T | undefined {
  return value === usual ? undefined : value;
}

/** The labels without those that every deployment adds, and those that stand for other keys. */
export function ownLabels(labels: Readonly<Record<string, string>> = {}): object {
  const generated = [stackLabel, imageLabel, ...Object.values(privilegeLabels)];
  return Object.fromEntries(Object.entries(labels).filter(([key]) => !generated.includes(key)));
}
