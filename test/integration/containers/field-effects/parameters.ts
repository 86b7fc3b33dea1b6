import assert from "node:assert/strict";
import { getJson } from "../../../support/cluster/test-cluster.ts";
import { buildSmallImage, packTar } from "../../../support/images/test-image.ts";
import type { EffectsHost } from "./effects-host.ts";

const platform = (architecture: string) =>
  encodeURIComponent(JSON.stringify({ os: "linux", architecture }));
const own = platform(process.arch === "x64" ? "amd64" : process.arch);
const other = platform("s390x");

export function describeParameters(host: EffectsHost): void {
  describe("of the query", () => {
    it("leave an image of another platform alone", async () => {
      const statusOf = async (call: string, body?: Buffer) => {
        const [method = "", path = ""] = call.split(" ");
        return (await host.daemon.api(method, path, body)).status;
      };
      const archive = await buildSmallImage("small:1");
      assert.equal(await statusOf(`POST /images/load?platform=${other}`, archive), 400);
      assert.equal(await statusOf(`POST /images/load?platform=${own}`, archive), 200);
      for (const call of [
        "GET /images/small:1/json?platform=",
        "GET /images/small:1/history?platform=",
        "GET /images/small:1/get?platform=",
        "GET /images/get?names=small:1&platform=",
        "DELETE /images/small:1?force=1&platforms=",
      ]) {
        assert.deepEqual(
          [await statusOf(call + other), await statusOf(call + own)],
          [404, 200],
          call,
        );
      }
      await host.daemon.api("POST", "/images/skep-test/tag?repo=127.0.0.1:9/app");
      const { body } = await host.daemon.api(
        "POST",
        `/images/127.0.0.1:9/app/push?platform=${other}`,
      );
      assert.match(JSON.stringify(body), /does not provide the platform linux\/s390x/);
    });

    it("give copied files to the container's user", async () => {
      await host.client.run("owner", {}, { User: "web" });
      for (const [name, flag] of Object.entries({ kept: 0, given: 1 })) {
        const archive = await packTar([{ name, uid: 7, gid: 7 }]);
        await host.daemon.api(
          "PUT",
          `/containers/owner/archive?path=/tmp&copyUIDGID=${flag}`,
          archive,
        );
      }
      await host.assertProbes("owner", [["stat -c %u:%g /tmp/kept /tmp/given", "7:7\n1000:1000"]]);
      await host.daemon.api("DELETE", "/containers/owner?force=1");
    });

    it("choose what the disk usage counts", async () => {
      const usage = await getJson<Record<string, unknown[]>>(host.daemon, "/system/df?type=image");
      assert.deepEqual([usage["Images"]?.length !== 0, usage["Volumes"]], [true, null]);
    });
  });
}
