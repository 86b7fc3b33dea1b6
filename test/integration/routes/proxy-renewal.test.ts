import assert from "node:assert/strict";
import { copyFileSync, mkdirSync, renameSync, statSync } from "node:fs";
import { join } from "node:path";
import type { RouteListJson } from "../../../src/api/wire/route.ts";
import { getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { webImage } from "../../support/images/web-image.ts";
import { proxyPids, SiteClient } from "../../support/routes/sites.ts";
import { until } from "../../support/until.ts";

const waitMs = 90_000;
const site = "http://web.test/";

describe("an update of HAProxy", function () {
  this.timeout(240_000);
  let cluster: TestCluster;

  before(async () => {
    const prepare = async (daemon: TestDaemon): Promise<void> => {
      install(daemon, "/usr/sbin/haproxy");
      // Only this daemon sees the folder.
      const script = 'mount --bind "$0" /usr/local/sbin && exec "$@"';
      daemon.prefix = ["unshare", "-m", "sh", "-c", script, join(daemon.host.stateDir, "sbin")];
    };
    cluster = await TestCluster.create({ managers: 1, images: [webImage("1")], prepare });
  });
  after(() => cluster?.destroy());

  it("is reported while it is broken, then takes effect, and loses no request", async () => {
    const node = cluster.first;
    const client = new SiteClient(await cluster.network.addHost(), node);
    await skep(
      node,
      ..."service create -d --name web --route web.test:80,http=serve skep-web:1".split(" "),
    );
    await client.until(site);
    const isReported = async () =>
      /new program does not start/.test(
        (await getJson<RouteListJson>(node, "/routes")).Warnings.join(),
      );
    const outcomes = new Set<unknown>();
    const visits: Promise<unknown>[] = [];
    const visit = (url: string) =>
      client
        .visit(url)
        .then(({ status }) => status, String)
        .then((outcome) => outcomes.add(outcome));
    // Some of the slow ones are always under way.
    const visitors = setInterval(
      () => visits.push(visit(visits.length % 5 === 0 ? `${site}cgi-bin/slow` : site)),
      100,
    );
    try {
      install(node, "/bin/false");
      await until("the report", waitMs, isReported);
      const inode = install(node, "/usr/sbin/haproxy");
      await until("the end of the report", waitMs, async () => !(await isReported()));
      const isNew = (pid: number) =>
        statSync(`/proc/${pid}/exe`, { throwIfNoEntry: false })?.ino === inode;
      await until(
        "a new first process and worker",
        waitMs,
        () => proxyPids(node).filter(isNew).length === 2,
      );
    } finally {
      clearInterval(visitors);
    }
    await Promise.all([...visits, visit(site)]);
    assert.deepEqual([...outcomes], [200]);
  });
});

/** Replaces the daemon's haproxy as dpkg would, and returns the new inode. */
function install({ host }: TestDaemon, source: string): number {
  const path = join(host.stateDir, "sbin/haproxy");
  mkdirSync(join(path, ".."), { recursive: true });
  copyFileSync(source, `${path}.dpkg-new`);
  renameSync(`${path}.dpkg-new`, path);
  return statSync(path).ino;
}
