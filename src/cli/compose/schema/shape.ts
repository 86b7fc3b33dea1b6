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
      /** Keys that get a warning, each with the advice in that warning. */
      readonly ignored: Readonly<Record<string, string>>;
      /** Keys that get an error, each with the advice in that error. */
      readonly refused: Readonly<Record<string, string>>;
    };
