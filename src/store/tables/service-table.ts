import type { Service } from "../../gen/skep/Service.ts";
import { traitsOf } from "../../model/service-traits.ts";
import { SecondaryIndex } from "./secondary-index.ts";
import { Table } from "./table.ts";

/** All services. Their names are unique, and they can be found by the objects that their current spec refers to. */
export class ServiceTable extends Table<Service> {
  readonly byNetwork: SecondaryIndex<Service>;
  readonly bySecret: SecondaryIndex<Service>;
  readonly byConfig: SecondaryIndex<Service>;
  readonly byTrait: SecondaryIndex<Service>;

  constructor() {
    const byNetwork = new SecondaryIndex<Service>((service) =>
      (service.spec?.task?.networks ?? []).map((network) => network.target),
    );
    const bySecret = new SecondaryIndex<Service>((service) =>
      (service.spec?.task?.container?.secrets ?? []).map((secret) => secret.secretId),
    );
    const byConfig = new SecondaryIndex<Service>((service) =>
      (service.spec?.task?.container?.configs ?? []).map((config) => config.configId),
    );
    const byTrait = new SecondaryIndex<Service>(traitsOf);
    super({
      nameOf: (service) => service.spec?.annotations?.name ?? "",
      indexes: [byNetwork, bySecret, byConfig, byTrait],
    });
    this.byNetwork = byNetwork;
    this.bySecret = bySecret;
    this.byConfig = byConfig;
    this.byTrait = byTrait;
  }
}
