import assert from "node:assert/strict";
import { mkdir, readdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { silentLogger } from "../../../src/base/log.ts";
import { LocalStore } from "../../../src/local-networks/local-store.ts";
import {
  hostsText,
  needsResolver,
  readResolvConf,
  resolvConfText,
} from "../../../src/local-networks/resolver-files.ts";
import { tempFolder } from "../../support/folders.ts";
import { aLocalNetwork, aLocalSandbox } from "../../support/networks/local-network-builders.ts";

const host = readResolvConf(
  "# c\nnameserver 10.0.0.53\nnameserver  10.0.0.54\ndomain a.example\nsearch b.example c.example\noptions ndots:2 rotate\n",
);
const none = { dns: [], dnsSearch: [], dnsOptions: [] };

describe("resolv.conf of a container", () => {
  it("is read from the host's", () => {
    assert.deepEqual(host, {
      servers: ["10.0.0.53", "10.0.0.54"],
      search: ["b.example", "c.example"],
      options: ["ndots:2", "rotate"],
    });
    assert.deepEqual(readResolvConf(""), { servers: [], search: [], options: [] });
  });
  const rows = [
    {
      name: "equals the host's on the default network",
      given: { resolver: false, settings: none },
      want: "nameserver 10.0.0.53\nnameserver 10.0.0.54\nsearch b.example c.example\noptions ndots:2 rotate\n",
    },
    {
      name: "has the container's own options",
      given: {
        resolver: false,
        settings: { dns: ["1.1.1.1"], dnsSearch: ["."], dnsOptions: ["debug"] },
      },
      want: "nameserver 1.1.1.1\noptions debug\n",
    },
    {
      name: "names the resolver in the sandbox on a network with names",
      given: { resolver: true, settings: { ...none, dns: ["1.1.1.1"], dnsOptions: ["debug"] } },
      want: "nameserver 127.0.0.11\nsearch b.example c.example\noptions debug ndots:0\n",
    },
    {
      name: "keeps a configured ndots option",
      given: { resolver: true, settings: none },
      want: "nameserver 127.0.0.11\nsearch b.example c.example\noptions ndots:2 rotate\n",
    },
  ];
  for (const { name, given, want } of rows) {
    it(name, () => assert.equal(resolvConfText(given.resolver, given.settings, host), want));
  }
  it("names the resolver on networks with names, and if the host's servers are on its loopback", () => {
    const local = { ...host, servers: ["127.0.0.53"] };
    assert.equal(needsResolver(true, none, host, false), true);
    assert.equal(needsResolver(false, none, host, false), false);
    assert.equal(needsResolver(false, none, local, false), true);
    assert.equal(needsResolver(false, none, { ...host, servers: [] }, false), true);
    assert.equal(needsResolver(false, none, { ...host, servers: ["fe80::1%eth0"] }, false), true);
    assert.equal(needsResolver(false, { ...none, dns: ["1.1.1.1"] }, local, false), false);
  });
  it("names the resolver if the host has no IPv4 name server or no IPv4, and then adds no ndots", () => {
    const mixed = { servers: ["10.0.0.1", "fe80::53%eth0"], search: [], options: [] };
    assert.equal(needsResolver(false, none, mixed, false), false);
    assert.equal(needsResolver(false, none, mixed, true), true);
    assert.equal(needsResolver(false, none, { ...host, servers: ["2001:db8::53"] }, false), true);
    assert.equal(needsResolver(false, none, host, true), true);
    assert.equal(needsResolver(false, { ...none, dns: ["1.1.1.1"] }, mixed, true), false);
    assert.equal(resolvConfText(true, none, mixed, false), "nameserver 127.0.0.11\n");
  });
});

describe("hosts file of a container", () => {
  it("has localhost, the extra hosts and the container itself", () => {
    const extra = ["db:10.0.0.9", "gw:host-gateway", "v6:::1", "bad"];
    const text = hostsText("web", [{ address: "172.20.0.2" }], extra, "172.20.0.1");
    assert.match(text, /^127\.0\.0\.1\tlocalhost\n::1\tlocalhost /);
    assert.ok(text.endsWith("10.0.0.9\tdb\n172.20.0.1\tgw\n::1\tv6\n172.20.0.2\tweb\n"));
    const named = hostsText("web.example.com", [{ address: "172.20.0.2" }], [], "172.20.0.1");
    assert.ok(named.endsWith("172.20.0.2\tweb.example.com web\n"));
  });
});

describe("LocalStore", () => {
  let folder = "";
  beforeEach(() => {
    folder = tempFolder("store");
  });

  it("loads what it saved, and renames damaged files", async () => {
    const store = new LocalStore(folder, silentLogger);
    assert.deepEqual(await store.load(), { networks: [], sandboxes: [] });
    const [network, sandbox] = [aLocalNetwork(), aLocalSandbox("n1", "172.20.0.2")];
    await store.saveNetwork(network);
    await store.saveSandbox(sandbox);
    await mkdir(join(folder, "networks"), { recursive: true });
    await writeFile(join(folder, "networks", "bad.json"), "{");
    await writeFile(join(folder, "networks", "n1.json.tmp1-1"), "{");
    assert.deepEqual(await store.load(), { networks: [network], sandboxes: [sandbox] });
    assert.deepEqual((await readdir(join(folder, "networks"))).sort(), [
      "bad.json.damaged",
      "n1.json",
    ]);
    await store.removeNetwork("n1");
    await store.removeSandbox("c1");
    await store.removeSandbox("c1");
    assert.deepEqual(await store.load(), { networks: [], sandboxes: [] });
  });
});
