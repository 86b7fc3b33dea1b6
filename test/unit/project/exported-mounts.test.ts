import { parse } from "yaml";
import type { ContainerSpecJson } from "../../../src/api/wire/service.ts";
import { exportStack } from "../../../src/project/export/export-stack.ts";
import { having, type Parts, partOf, table } from "../../support/tables.ts";

table(
  "an exported stack",
  (ContainerSpec: Parts<ContainerSpecJson>) =>
    parse(
      exportStack(
        "s",
        partOf({
          networks: [],
          services: [
            { Spec: { Name: "s_a", Labels: {}, Mode: {}, TaskTemplate: { ContainerSpec } } },
          ],
        }),
      ),
    ),
  {
    "has only the options that a tmpfs has": [
      { Mounts: [{ Type: "tmpfs", Target: "/t", TmpfsOptions: { Options: [["exec"]] } }] },
      having({ services: { a: { tmpfs: ["/t:exec"] } } }),
    ],
    "defines a volume that has a driver": [
      { Mounts: [{ Source: "v", Target: "/v", VolumeOptions: { DriverConfig: { Name: "nfs" } } }] },
      having({ volumes: { v: { driver: "nfs", external: undefined } } }),
    ],
    "only names a config without a file": [
      { Configs: [{ ConfigName: "c" }] },
      having({ services: { a: { configs: ["c"] } } }),
    ],
  },
);
