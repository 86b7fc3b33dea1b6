import { composeServiceLabel } from "../../../../src/api/syntax/compose-labels.ts";
import { serviceSpecs } from "../../../../src/project/plan/present-services.ts";
import { having, partOf, table } from "../../../support/tables.ts";
import { read } from "../helpers.ts";
import { deployed, earlier, fails, gives, quiet, readUp, warns } from "./read-up.ts";

const fixed = "networks: {default: {ipv4_address: 10.0.0.2}}";

table("a name server", readUp, {
  "may be an address": [["dns: 10.0.0.9"], gives({ dns: ["10.0.0.9"] })],
  "may be a service": [[["dns: b", ""]], gives({ dns: undefined })],
  "must exist": [["dns: b"], fails(/there is no service b/)],
  "must share a network": [[["dns: b", "network_mode: none"]], fails(/cannot reach b/)],
  "stays an address after stack deploy": [
    [["dns: 10.0.0.2", fixed], earlier],
    gives({ dns: ["10.0.0.2"] }),
  ],
});

table("a fixed address", readUp, {
  "is refused if extra_hosts has it": [
    [["extra_hosts: ['db:10.0.0.2']", fixed]],
    fails(/to the aliases of b/),
  ],
});

table("the further names of a service", readUp, {
  "include that of its container": [
    ["container_name: db"],
    gives({ networks: { default: { aliases: ["db"] } } }),
  ],
  "cannot come from another project": [
    ["external_links: [x, 'y:z']"],
    fails(/y cannot get the name z/),
  ],
  "may come from two links": [
    [["", "links: ['a:db']", "links: ['a:db']"]],
    gives({ networks: { default: { aliases: ["db"] } } }),
  ],
  "are none for a plain link": [
    [["", "links: [a]"]],
    having({
      a: { networks: undefined },
      model: { services: [{}, { dependsOn: [{ service: "a" }] }] },
    }),
  ],
});

table("network_mode", readUp, {
  "excludes networks": [["network_mode: none, networks: [default]"], fails(/beside networks/)],
  "publishes nothing without a network": [
    ["network_mode: none, ports: [80]"],
    gives({ ports: undefined }),
  ],
});

table(
  "a declared network",
  (keys: string) => readUp(["", {}, `networks: {default: {${keys}}}`]).model.networks["default"],
  {
    "loses the bridge driver": ["driver: bridge", {}],
    "keeps another driver": ["driver: overlay", { driver: "overlay" }],
    "loses only the options of a bridge": [
      "driver_opts: {com.docker.network.bridge.name: b, encrypted: 'true'}",
      { driver_opts: { encrypted: "true" } },
    ],
  },
);

const socket = "volumes: ['/var/run/docker.sock:/s']";
const site = "labels: [traefik.enable=true]";

table("on several nodes", readUp, {
  "readers of the socket get a warning": [
    [[socket, socket]],
    warns(/mode: global/, /mode: global/),
  ],
  "sites without a proxy get a warning": [[[site, site]], warns(/its own node/, /its own node/)],
  "a site with a route gets none": [[`${site}, x-routes: ['a.test:80']`], quiet],
});

table(
  "the key of a network",
  (key: string) => readUp(["", {}, `networks: {${key}: {}}`]).model.networks[key],
  {
    "gives its name": ["front", {}],
    "is adapted if it has a dot": ["a.b", having({ name: /^s_[\w-]+$/ })],
    "is an extension if it is unused and begins with x-": ["x-base", undefined],
  },
);

table(
  "Compose's name of a service after stack deploy",
  (name: string) =>
    serviceSpecs(
      "s",
      read("services: {a: {image: x}}").model,
      partOf({
        secrets: [],
        configs: [],
        services: deployed({}, [name]).deployedSpecs.map((Spec) => ({ Spec })),
      }),
    )[0]?.TaskTemplate.ContainerSpec?.Labels,
  {
    "stays if the service has it": ["a", having({ [composeServiceLabel]: "a" })],
    "is not taken from another service": ["b", { "com.docker.stack.namespace": "s" }],
  },
);
