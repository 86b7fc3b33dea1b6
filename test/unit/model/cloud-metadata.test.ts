import { must } from "../../../src/base/assert.ts";
import type { Service } from "../../../src/gen/skep/Service.ts";
import {
  blocksMetadata,
  checkMetadataLabel,
  cloudMetadataLabel,
  metadataDefaultOf,
  servicesWithImplicitAccess,
} from "../../../src/model/networks/cloud-metadata.ts";
import { accepted, partOf, refused, table } from "../../support/tables.ts";

interface Given {
  readonly label?: string;
  readonly isNew?: boolean;
  readonly network?: string;
}

const serviceOf = ({ label, isNew = false, network = "n" }: Given) =>
  partOf<Service>({
    blocksMetadataByDefault: isNew,
    spec: {
      annotations: { name: "web" },
      task: {
        networks: [{ target: network }],
        container: { labels: label === undefined ? {} : { [cloudMetadataLabel]: label } },
      },
    },
  });

table(
  "whether a service is kept from the metadata service, and whether the doctor names it",
  (given: Given) => [
    blocksMetadata(serviceOf(given)),
    servicesWithImplicitAccess([serviceOf(given)]),
  ],
  {
    "a new one": [{ isNew: true }, [true, []]],
    "a new one that is allowed": [{ isNew: true, label: "true" }, [false, []]],
    "one without a default": [{}, [false, ["web"]]],
    "such a one that is closed": [{ label: "false" }, [true, []]],
    "such a one that is allowed": [{ label: "true" }, [false, []]],
    "such a one on the host's network": [{ network: "host" }, [false, []]],
  },
);

table(
  "whether a write records the default",
  ([before, after, isRollback]: [Given | undefined, Given, boolean?]) =>
    metadataDefaultOf(serviceOf(after).spec, before && serviceOf(before), isRollback)
      .blocksMetadataByDefault,
  {
    "a creation does": [[undefined, { label: "true" }], true],
    "an update does not": [[{}, {}], undefined],
    "one that adds the label does not": [[{}, { label: "false" }], undefined],
    "one that removes the label does": [[{ label: "true" }, {}], true],
    "a rollback of the label does not": [[{ label: "false" }, {}, true], undefined],
  },
);

table(
  "the label for the metadata service",
  (given: Given) => checkMetadataLabel(must(serviceOf(given).spec, "a spec")),
  {
    "may be false": [{ label: "false" }, accepted],
    "may be true on the host's network": [{ label: "true", network: "host" }, accepted],
    "cannot be false there": [{ label: "false", network: "host" }, refused(/always reaches/)],
    "has no other values": [{ label: "no" }, refused(/true or false, not "no"/)],
  },
);
