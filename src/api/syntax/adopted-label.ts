/** On a volume that `skep adopt` has copied from a Compose project. Its value has the hostnames of the containers that wrote it. */
export const adoptedLabel = "skep.adopted";

/** A node reports the label with each inventory, so further writers get new hostnames. */
const writersMax = 4;

export interface AdoptedWriter {
  /** The key in the compose file. */
  readonly service: string;
  readonly slot: number;
  readonly hostname: string;
}

/** Pure: the label's value, such as "db.1=3f2a9c0e51b7". */
export function adoptedText(writers: readonly AdoptedWriter[]): string {
  return writers
    .slice(0, writersMax)
    .map(({ service, slot, hostname }) => `${service}.${slot}=${hostname}`)
    .join(" ");
}

/** Pure: undefined for a volume that was not adopted. */
export function adoptedWriters(
  labels: Readonly<Record<string, string>> = {},
): AdoptedWriter[] | undefined {
  return labels[adoptedLabel]?.split(" ").flatMap((word) => {
    const [, service = "", slot, hostname] = /^(.+)\.(\d+)=([0-9a-f]{12})$/.exec(word) ?? [];
    return hostname ? { service, slot: Number(slot), hostname } : [];
  });
}
