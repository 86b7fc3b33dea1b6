import { type OptionKey, optionLabels } from "../../../../src/api/syntax/compose-labels.ts";
import { Deployer } from "../../../../src/rest/access/stack/deployer.ts";
import { rightsForService } from "../../../../src/rest/access/stack/required-rights.ts";
import { StackNames } from "../../../../src/rest/access/stack/stack-names.ts";
import { readServiceSpec } from "../../../../src/rest/translate/services/service-spec.ts";
import { table } from "../../../support/tables.ts";

const admin = ["admin"];
const rights: Record<OptionKey, readonly string[]> = {
  cpu_shares: [],
  cpuset: [],
  mem_reservation: [],
  memswap_limit: [],
  mem_swappiness: [],
  network_mode: [],
  entrypoint: [],
  post_start: [],
  pre_stop: [],
  blkio_config: [],
  dns: [],
  ipc: admin,
  uts: admin,
  cgroup: admin,
  userns_mode: admin,
  device_cgroup_rules: admin,
};

table(
  "the further rights that a deployer needs for a container option",
  (label: string) => {
    const [key = "", value = "1"] = label.split("=");
    const ContainerSpec = { Image: "web", Labels: { [key]: value } };
    const spec = readServiceSpec({ Name: "s_web", TaskTemplate: { ContainerSpec } });
    const names = new StackNames(new Deployer("ci", new Set(["deploy=s"]), []), []);
    return [...rightsForService(spec, names)].map(({ right }) => right);
  },
  {
    ...Object.fromEntries(
      Object.entries(optionLabels).map(([key, label]) => [key, [label, rights[key as OptionKey]]]),
    ),
    "opening the metadata service": ["io.skep.cloud-metadata=true", admin],
    "closing it": ["io.skep.cloud-metadata=false", []],
    "one that nobody has listed": ["io.skep.new-option", admin],
  },
);
