import assert from "node:assert/strict";
import { copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { postBuild } from "../../support/builds/build-client.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";

/** The `env` of Ubuntu 25.10 and 26.04 does not take this form of the option. */
const ubuntuEnv = (real: string) => `#!/bin/sh
case "$*" in *--split-string=*) echo "env: unexpected argument" >&2; exit 125 ;; esac
exec ${real} "$@"
`;

describe("a host with Ubuntu's coreutils", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  after(async () => await cluster?.destroy());

  it("runs the steps of a build", async () => {
    cluster = await TestCluster.create({ managers: 0, spares: 1, images: [{ tag: "base:1" }] });
    const daemon = must(cluster.spares[0], "the daemon");
    const [real, standIn] = [
      join(daemon.host.stateDir, "env"),
      join(daemon.host.stateDir, "other"),
    ];
    copyFileSync("/usr/bin/env", real);
    writeFileSync(standIn, ubuntuEnv(real), { mode: 0o755 });
    await daemon.stop();
    const replaceEnv = 'mount --bind "$0" /usr/bin/env && exec "$@"';
    await daemon.start(["unshare", "--mount", "sh", "-c", replaceEnv, standIn]);
    const { error, output } = await postBuild(daemon, ["FROM base:1", "RUN echo $((6 * 7))"]);
    assert.equal(error, "", output);
    assert.match(output, /^42$/m);
  });
});
