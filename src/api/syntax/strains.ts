/** What a node can find wrong with a host that still runs tasks. Each is a kind of problem too. */
export const strainKinds = ["node-load", "disk-use", "disk-filling"] as const;
export type StrainKind = (typeof strainKinds)[number];

const titles: Readonly<Record<StrainKind, string>> = {
  "node-load": "overloaded",
  "disk-use": "disk nearly full",
  "disk-filling": "disk filling",
};

export function isStrainKind(text: string): text is StrainKind {
  return Object.hasOwn(titles, text);
}

/** A few words for a list of nodes. */
export function strainTitle(kind: string): string {
  return isStrainKind(kind) ? titles[kind] : kind;
}
