import assert from "node:assert/strict";
import { dockerCli, fetchFrom, type Hosts } from "./hosts.ts";

const fileBytes = 8_000_000;

/** Needs a cluster. Debian 13's kernel can run the fast path, and Debian 12's cannot. */
export function checkFastPath(hosts: () => Hosts): void {
  it("forwards a large download by the fast path, and is silent where the kernel lacks it", async () => {
    const { debian12, debian13 } = hosts();
    const serve = `mkdir /files; cd /files; head -c ${fileBytes} /dev/urandom >large; md5sum <large >sum; exec httpd -f`;
    await debian12.run(`${dockerCli} service create -d --no-resolve-image --name files -p 8089:80 \\
      --constraint node.hostname==host1 --stop-signal KILL --entrypoint sh nginx:1.27 -c '${serve}'`);
    const sum = await fetchFrom(debian12, "http://host2:8089/sum");
    const download = "curl -sS --max-time 100 --local-port 20089 http://host2:8089/large | md5sum";
    assert.equal(await debian12.run(download), sum);
    const entry = await debian13.run(
      "for path in /run/skep/netns/net-*; do nsenter --net=$path conntrack -L -p tcp --sport 20089; done",
    );
    const trackedBytes = Number(/dport=20089 .*bytes=(\d+)/.exec(entry)?.[1]);
    assert.ok(trackedBytes < fileBytes / 2, entry);
    await debian12.run(`${dockerCli} service rm files`);
    for (const machine of [debian12, debian13]) {
      assert.doesNotMatch(await machine.run("journalctl -u skepd -o cat"), /fast path/);
    }
  });
}
