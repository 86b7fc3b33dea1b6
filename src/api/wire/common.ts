/** The Raft index of the last write. Updates must send it as `?version=`. */
export interface VersionJson {
  Index: number;
}

/** The fields of all cluster objects. Times are RFC 3339 with up to nine fractional digits. */
export interface ObjectJson {
  ID: string;
  Version: VersionJson;
  CreatedAt: string;
  UpdatedAt: string;
}

/** A log, network, volume or secret driver. */
export interface DriverJson {
  Name?: string;
  Options?: Record<string, string>;
}

/** The response to the creation of a secret or config. */
export interface IdJson {
  ID: string;
}
