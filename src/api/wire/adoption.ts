/** What has become of one thing of an adopted project. */
export interface AdoptionItemJson {
  Kind: "volume" | "image" | "secret" | "config" | "network" | "label" | "node" | "service";
  Name: string;
  /** The hostname of the node; "" for what belongs to the whole cluster. */
  Node: string;
  /** "unfinished" is a volume that was copied while in use. "present" is what Skep had already. */
  Outcome: "copied" | "unfinished" | "present" | "warning" | "failed";
  Detail: string;
}

/** A line of the response of POST /swarm/adopt. The last one has `Done` or `Error`. */
export interface AdoptionLineJson {
  Status?: string;
  Item?: AdoptionItemJson;
  Done?: { Kind: "compose" | "stack" };
  Error?: string;
}
