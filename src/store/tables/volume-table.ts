import type { Volume } from "../../gen/skep/Volume.ts";
import { SecondaryIndex } from "./secondary-index.ts";
import { Table } from "./table.ts";

/** All volumes that the cluster keeps with their tasks. Several may have the same name. */
export class VolumeTable extends Table<Volume> {
  readonly named: SecondaryIndex<Volume>;
  readonly byUser: SecondaryIndex<Volume>;

  constructor() {
    const named = new SecondaryIndex<Volume>((volume) => [volume.name]);
    const byUser = new SecondaryIndex<Volume>(({ users }) => users.map(({ service }) => service));
    super({ indexes: [named, byUser] });
    this.byUser = byUser;
    this.named = named;
  }
}
