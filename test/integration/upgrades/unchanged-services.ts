import assert from "node:assert/strict";
import type { ServiceJson } from "../../../src/api/wire/service.ts";
import { getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { projectRoot } from "../../support/cluster/test-daemon.ts";
import type { DeployProject } from "../../support/projects/deploy-project.ts";
import { upgradeStopped } from "../../support/released/change-version.ts";
import {
  previousRelease,
  releasedBuild,
  type releases,
} from "../../support/released/released-build.ts";
import {
  checkWiki,
  deployWiki,
  makeWiki,
  wikiOn,
} from "../../support/released/released-project.ts";

/** Each case continues with the cluster that the previous one left. */
export function describeUnchangedServices(release: keyof typeof releases): void {
  describe(`the unchanged services of a project that ${release} has deployed`, function () {
    this.timeout(600_000);
    let cluster: TestCluster;
    let wiki: DeployProject;
    let atFirst: Awaited<ReturnType<typeof observe>>;

    before(async () => {
      const images = [{ tag: "released:1", cmd: ["sleep", "1000000"] }];
      const build = await releasedBuild(release);
      cluster = await TestCluster.create({ managers: 1, images, build });
      await cluster.heartbeatEvery("60s");
      wiki = wikiOn(cluster.first);
      await makeWiki(wiki);
      atFirst = await observe();
      assert.equal(atFirst.processes.length, 3);
    });
    after(async () => await cluster?.destroy());

    if (release === previousRelease)
      it("run on when today's client deploys to that release", async () => {
        cluster.first.build = projectRoot;
        assert.match(await deployWiki(wiki), /^No changes/m);
        assert.deepEqual(await observe(), atFirst);
      });

    it("run on through the upgrade", async () => {
      await upgradeStopped(cluster);
      // When this job is done, the leader's loops and the node have seen all that was stored before it.
      const job = "--name later --mode replicated-job --no-resolve-image released:1 true";
      await skep(cluster.first, "service", "create", ...job.split(" "));
      assert.deepEqual(await observe(), atFirst);
    });

    it("run on through the next deploy, with their files", async () => {
      await checkWiki(wiki);
      assert.deepEqual(await observe(), atFirst);
    });

    async function observe() {
      const services = await getJson<ServiceJson[]>(cluster.first, "/services");
      const containers = await Promise.all(
        ["wiki_app", "wiki_db", "wiki_editor"].map((name) => cluster.containersOf(name)),
      );
      return {
        specs: new Set(services.map(({ Spec }) => Spec).filter(({ Name }) => Name !== "later")),
        tasks: new Set((await wiki.tasks()).map(({ ID, DesiredState }) => `${ID} ${DesiredState}`)),
        processes: containers.flat().map(({ id, pid }) => `${id} ${pid}`),
      };
    }
  });
}
