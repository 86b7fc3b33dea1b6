import { imageRisks } from "../../../../../../src/platform/problems/manager/risks/image-risks.ts";
import { aService } from "../../../../../support/fakes/builders.ts";
import { aHost, stateWith } from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";

function host(n: number, architecture: string, hasImage: boolean) {
  const images = hasImage
    ? [{ id: `sha256:${architecture}`, architecture, tags: [{ name: "registry.test/web:1" }] }]
    : [];
  return aHost(n, { platform: { os: "linux", architecture }, images: { images } });
}

table(
  "the risk of losing an image",
  ([architecture, hasImage]: [string, boolean]) => {
    const steps = imageRisks(
      stateWith({
        service: [aService()],
        node: [host(1, "amd64", true), host(2, architecture, hasImage)],
      }),
      0,
    );
    let step = steps.next();
    while (!step.done) step = steps.next();
    return step.value.get("node1")?.[0]?.risk?.remedy;
  },
  {
    "is none with a second copy": [["amd64", true], undefined],
    "is none if the other architecture has its own": [["arm64", true], undefined],
    "is mended by a copy on a similar host": [["amd64", false], /ssh:..host2 /],
    "needs a new host if none is similar": [
      ["arm64", false],
      /^add a host with the same architecture/,
    ],
  },
);
