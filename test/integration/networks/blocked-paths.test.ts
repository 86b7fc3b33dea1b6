import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { TaskJson } from "../../../src/api/wire/task.ts";
import { must } from "../../../src/base/assert.ts";
import { tasksOf } from "../../support/cluster/test-cluster.ts";
import { type ApiAnswer, TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import {
  call,
  containerRequest,
  createService,
  formSwarm,
  removeService,
  untilTasks,
  waitTimeoutMs,
} from "../../support/cluster/troubled-nodes.ts";
import { packTar } from "../../support/images/test-image.ts";
import { until } from "../../support/until.ts";
import { TestShare } from "../../support/volumes/test-share.ts";

describe("a sole manager with paths on a file server", function () {
  this.timeout(180_000);
  let network: TestNetwork;
  let share: TestShare;
  let daemon: TestDaemon;
  let blocked: Promise<ApiAnswer>[] = [];

  const bind = () => ({ Type: "bind", Source: share.path, Target: "/share" });
  const volume = (name: string, Target: string, Subpath = "") => {
    const Options = { type: "none", o: "bind", device: join(share.path, name) };
    const VolumeOptions = { DriverConfig: { Name: "local", Options }, Subpath };
    return { Type: "volume", Source: name, Target, VolumeOptions };
  };
  const isWaiting = ({ Status }: TaskJson) =>
    Status.State === "preparing" && /^waiting for \/tmp.*does not answer$/.test(Status.Err ?? "");
  const archive = (path: string) => `/containers/user/archive?path=${path}`;

  before(async () => {
    network = await createHosts(1);
    share = await TestShare.on(must(network.hosts[0], "a host"));
    for (const name of ["whole", "parts/one", "unused"]) {
      mkdirSync(join(share.files, name), { recursive: true });
    }
    daemon = new TestDaemon(share.host);
    await daemon.start();
    await formSwarm(daemon);
  });

  after(async () => {
    share?.close();
    await network?.destroy();
  });

  it("fills volumes there, and mounts their subpaths", async () => {
    const mounts = [volume("whole", "/home"), volume("parts", "/etc", "one")];
    await createService(daemon, "early", { mounts });
    await untilTasks(daemon, "early", 1);
    assert.ok(existsSync(join(share.files, "whole/web")));
    assert.ok(existsSync(join(share.files, "parts/one/passwd")));
  });

  it("copies files to and from a container there", async () => {
    const request = containerRequest({ Mounts: [bind()] });
    await call(daemon, "POST", "/containers/create?name=user", request);
    const content = `${"text ".repeat(200_000)}end`;
    await call(daemon, "PUT", archive("/share"), await packTar([{ name: "file", content }]));
    assert.equal(readFileSync(join(share.files, "file"), "utf8"), content);
    await call(daemon, "POST", "/containers/user/start");
    assert.ok(String(await call(daemon, "GET", archive("/share/file"))).includes(content));
    assert.equal((await daemon.api("GET", archive("/share/none"))).status, 404);
  });

  it("lets only the tasks wait that need a server that is gone, and says for what", async () => {
    await share.stopServing();
    await createService(daemon, "binds", { replicas: 5, mounts: [bind()] });
    await createService(daemon, "mounted", { mounts: [volume("parts", "/etc", "one")] });
    await createService(daemon, "fresh", { mounts: [volume("unused", "/data")] });
    const request = containerRequest({ Mounts: [bind()] });
    blocked = [
      daemon.api("GET", archive("/share/file"), undefined, waitTimeoutMs),
      daemon.api("PUT", archive("/share"), await packTar([{ name: "late" }]), waitTimeoutMs),
      daemon.api("POST", "/containers/create", request, waitTimeoutMs),
    ];
    await untilTasks(daemon, "binds", 5, isWaiting);
    await untilTasks(daemon, "mounted", 1, isWaiting);
    await untilTasks(daemon, "fresh", 1, isWaiting);
    await createService(daemon, "other");
    await untilTasks(daemon, "other", 1);
    await call(daemon, "POST", "/containers/create", containerRequest());
    await call(daemon, "GET", "/system/df");
    await call(daemon, "HEAD", archive("/etc/passwd"));
  });

  it("goes on with them when the server is back", async () => {
    share.serve();
    await untilTasks(daemon, "binds", 5);
    await untilTasks(daemon, "fresh", 1);
    assert.deepEqual(
      (await tasksOf(daemon, "fresh")).map(({ Status }) => Status.Err),
      [undefined],
    );
    // On a busy machine, a request may have given up by now.
    for (const { status } of await Promise.all(blocked)) assert.ok(status < 300 || status === 503);
  });

  it("restarts, removes services and unmounts their volumes while the server is gone", async () => {
    await share.stopServing();
    await createService(daemon, "late", { mounts: [volume("whole", "/home")] });
    await untilTasks(daemon, "late", 1, isWaiting);
    await daemon.stop();
    await daemon.start();
    await until("a leader", waitTimeoutMs, () => tasksOf(daemon, "late").catch(() => undefined));
    const names = ["late", "early", "binds", "mounted", "fresh"];
    await Promise.all(names.map((name) => removeService(daemon, name)));
    assert.doesNotMatch(share.mounts(), /\/_data /);
    await call(daemon, "DELETE", "/containers/user?force=1");
    await call(daemon, "DELETE", "/volumes/unused");
  });
});
