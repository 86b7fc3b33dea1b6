import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { webImage } from "../../support/images/web-image.ts";
import { until } from "../../support/until.ts";

/** The subnet of the test hosts. */
const hostSubnet = "10.77.0.0/24";

describe("container networks and the host's routes", function () {
  this.timeout(240_000);
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.create({ managers: 0, spares: 2, images: [webImage("1")] });
  });

  after(() => cluster?.destroy());

  const at = (index: number): TestDaemon => must(cluster.spares[index], "daemon");
  const isAnswered = async (from: TestDaemon, address: string): Promise<boolean> => {
    const url = `http://${address}:8080/`;
    const answer = await from.host.exec(["curl", "-s", "-m", "3", url]).catch(() => "");
    return answer !== "";
  };

  it("work for nodes with addresses in the ingress network's subnet", async () => {
    const [first, second] = [at(0), at(1)];
    await skep(first, "swarm", "init", "--advertise-addr", first.host.ip);
    await skep(first, "network", "rm", "ingress");
    const ingress = `network create -d overlay --ingress --subnet ${hostSubnet} mesh`;
    await skep(first, ...ingress.split(" "));
    const token = (await skep(first, "swarm", "join-token", "-q", "worker")).trim();
    await skep(second, "swarm", "join", "--token", token, `${first.host.ip}:2377`);
    const web = "service create --name web --mode global -p 8080:80 skep-web:1";
    await skep(first, ...web.split(" "));
    for (const [from, to] of [
      [first, second],
      [second, first],
    ] as const) {
      await until("an answer by the other node's address", 20_000, () =>
        isAnswered(from, to.host.ip),
      );
      assert.ok(await isAnswered(from, from.host.ip), "its own address");
      assert.ok(await isAnswered(from, "127.0.0.1"), "127.0.0.1");
    }
  });

  it("do not overlap after the host gets a new route", async () => {
    const daemon = at(1);
    const subnet = async (): Promise<string> => {
      const addresses = await daemon.host.exec(["ip", "-4", "-o", "addr", "show"]);
      return /^\d+: sk\w+br +inet (\S+)/m.exec(addresses)?.[1] ?? "";
    };
    const before = await subnet();
    const route = [before.replace(/\d+\.\d+\/.*/, "4.0/24"), "via", at(0).host.ip];
    await daemon.host.exec(["ip", "route", "add", ...route]);
    await skep(at(0), "service", "rm", "web");
    await until("another subnet", 90_000, async () => (await subnet()) !== before);
    assert.match(await subnet(), /^\d+\.\d+\.\d+\.1\/\d+$/);
  });
});
