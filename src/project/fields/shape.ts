import type { Table } from "../../api/fields/field.ts";

/**
 * What a decoder accepts: a phrase such as "a size such as 512m", or a list, map or record of further shapes. The
 * reference of compose keys is generated from the shapes.
 */
export type Shape =
  | string
  | { readonly kind: "list" | "map"; readonly item: Shape }
  | {
      readonly kind: "record";
      readonly fields: Readonly<Record<string, { readonly shape: Shape }>>;
      /** Says which keys get a warning or an error. */
      readonly table: Table | undefined;
    };
