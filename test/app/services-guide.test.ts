import assert from "node:assert/strict";
import { TestCluster } from "../support/cluster/test-cluster.ts";
import type { TestImageOptions } from "../support/images/test-image.ts";
import { Reader } from "../support/manual/reader.ts";
import { hostnameOf } from "./host-faults.ts";

/** Test hosts reach no registry, so busybox stands in for the page's images. */
const standIns = new Map([
  ["nginx:1.27-alpine", "skep-guide:1"],
  ["nginx:1.28-alpine", "skep-guide:2"],
  ["redis:7", "skep-guide:3"],
]);

describe("docs/guides/services.md, typed as it stands", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let reader: Reader;

  before(async () => {
    const images = [...standIns.values()].map(serverImage);
    cluster = await TestCluster.create({ managers: 0, spares: 3, images });
    const names = new Map(standIns);
    const machines = cluster.spares.map((daemon, index) => {
      const prompt = `host${index + 1}`;
      names.set(prompt, hostnameOf(daemon)).set(`192.0.2.${index + 1}`, daemon.host.ip);
      return [
        prompt,
        { host: daemon.host, env: { SKEP_HOST: `unix://${daemon.socket}` } },
      ] as const;
    });
    reader = new Reader("docs/guides/services.md", Object.fromEntries(machines), names);
  });

  after(() => cluster?.destroy());

  for (const heading of [
    "Create a swarm",
    "Run and scale a service",
    "Rolling updates",
    "Roll back",
    "Placement",
    "Drain a node",
  ]) {
    it(`prints what "${heading}" shows`, () => reader.follow(heading));
  }

  it("has no other commands", () => assert.deepEqual(reader.unread, []));
});

function serverImage(tag: string): TestImageOptions {
  return {
    tag,
    cmd: ["/bin/sh", "-c", "trap exit TERM; httpd -f -h /www & wait"],
    files: { "www/index.html": `<h1>Welcome to nginx!</h1>\n${tag}\n` },
  };
}
