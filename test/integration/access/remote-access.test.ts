import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { readConfig } from "../../../src/daemon/config/config.ts";
import {
  runAsClient,
  startSshd,
  writeApiCertificates,
} from "../../support/cluster/remote-access.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { ContainerClient } from "../../support/networks/container-client.ts";
import { newDockerNote } from "../../support/programs/docker-on-path.ts";
import { until } from "../../support/until.ts";

/** Its output comes only after the input has ended, so the connection must stay half open. */
const countInput = "sh -c 'wc -c; exit 3'";
const input = "head -c 1000000 /dev/zero";
// docker-py loses output that arrives together with the response's headers, so the command waits for input.
const python = `
import docker
from docker.utils.socket import frames_iter
api = docker.from_env().api
stream = api.exec_start(api.exec_create("box", "head -n 1", stdin=True), socket=True)
stream.sendall(b"hello\\n")
print(next(frames_iter(stream, False))[1].decode(), end="")`;

describe("the API from another machine", function () {
  this.timeout(120_000);
  let network: TestNetwork;
  let laptop: TestHost;
  let daemon: TestDaemon;

  before(async () => {
    network = await createHosts(2);
    const server = must(network.hosts[0], "the server");
    laptop = must(network.hosts[1], "the client");
    mkdirSync(laptop.stateDir, { recursive: true });
    writeApiCertificates(laptop.stateDir, server.ip);
    daemon = new TestDaemon(server, "skepd", ["-H", "tcp://0.0.0.0:2376", ...tlsFlags()]);
    await Promise.all([daemon.start(), startSshd(daemon, laptop.stateDir)]);
    writeFileSync(at("image.tar"), await buildTestImage());
    assert.match(await sh("skep -H $SSH load -i image.tar"), /exit 0$/);
    await new ContainerClient(daemon).run("box");
  });

  after(() => network?.destroy());

  for (const [name, variables, endpoint] of [
    [
      "TLS",
      "DOCKER_HOST=$TCP DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH=good",
      "host=$TCP,ca=ca.pem,cert=good/cert.pem,key=good/key.pem",
    ],
    ["ssh", "DOCKER_HOST=$SSH", "host=$SSH:22$SOCKET"],
  ]) {
    for (const command of [
      "skep exec -i box",
      "docker exec -i box",
      "docker run -i --network none skep-test",
    ]) {
      it(`carries the streams of "${command}" over ${name}`, async () => {
        assert.equal(
          await sh(`${input} | ${variables} ${command} ${countInput}`),
          "1000000\nexit 3",
        );
      });
    }

    it(`carries the streams of docker-py over ${name}`, async () => {
      assert.equal(
        await sh(`${variables} /usr/bin/python3 -W ignore -c '${python}'`),
        "hello\nexit 0",
      );
    });

    for (const cli of ["skep", "docker"]) {
      // Docker's CLI 20 takes no socket in an address for ssh.
      const note = cli === "docker" && name === "ssh" ? newDockerNote : "";
      it(`is reached by a context of ${cli} with ${name}${note}`, async function () {
        if (note !== "") this.skip();
        const create = `${cli} context create ${name} --docker ${endpoint}`;
        assert.match(await sh(`${create} && cd / && ${cli} -c ${name} ps`), /box\s+exit 0$/);
      });
    }
  }

  const as = (cert: string, key = cert, ca = "ca"): string =>
    `-H $TCP --tlsverify --tlscacert ${ca}.pem --tlscert ${cert}/cert.pem --tlskey ${key}/key.pem`;
  for (const [name, flags, want] of [
    ["plain HTTP", "-H $TCP", /add --tlsverify/],
    ["no certificate", "-H $TCP --tls", /needs a client certificate/],
    ["an expired certificate", as("expired"), /expired\/cert.pem expired on/],
    ["a foreign certificate", as("foreign"), /a CA that the daemon trusts/],
    ["the wrong key", as("good", "foreign"), /foreign\/key.pem does not belong/],
    ["a daemon of another CA", as("good", "good", "other"), /signed by other.pem/],
    ["a closed ssh port", "-H $SSH:23", /log in with ssh.*Connection refused/],
    ["a missing socket behind ssh", "-H $SSH$SOCKET.not", /Is skepd running/],
  ] as const) {
    it(`fails with the reason for ${name}`, async () => {
      const output = await sh(`skep ${flags} ps`);
      assert.match(output, want);
      assert.doesNotMatch(output, /exit 0$/);
    });
  }

  it("warns a client whose certificate expires within two weeks", async () => {
    assert.match(
      await sh(`skep ${as("soon")} ps`),
      /^WARNING: .*soon\/cert.pem expires on .*exit 0$/s,
    );
  });

  // Effect of dockerd: tlsverify, tlscacert, tlscert, tlskey
  it("refuses a server's certificate from a client, and logs why", async () => {
    assert.match(await sh(`docker ${as("server")} ps`), /exit 1$/);
    await until("the reason", 30_000, async () =>
      readFileSync(daemon.logFile, "utf8").includes("INVALID_PURPOSE"),
    );
  });

  it("has logged who was refused, from where and why", async () => {
    for (const [user, reason] of [
      ["expired", "the certificate or its CA has expired"],
      ["foreign", "the certificate cannot be verified"],
      ["(unknown)", "the client has no certificate"],
    ]) {
      const want = `"user":"${user}","from":"${laptop.ip}","reason":"${reason}`;
      await until(want, 30_000, async () => readFileSync(daemon.logFile, "utf8").includes(want));
    }
  });

  it("refuses an ssh key with a role while roles are off", async () => {
    const request = "printf 'GET /info HTTP/1.0\\r\\n\\r\\n'";
    assert.match(
      await sh(`${request} | skep -H unix://$SOCKET system dial-stdio --user bob`),
      /403 Forbidden.*start skepd with --access-file/s,
    );
  });

  it("never hides an installed docker CLI", async () => {
    assert.match(await sh("PATH=$HOME/remote:$PATH docker --version"), /^Docker version/);
    assert.match(await sh("PATH=$HOME/remote docker --version"), /not installed.*\nexit 127$/);
  });

  it("checks the daemon's files before it starts", () => {
    writeFileSync(at("empty"), "");
    writeFileSync(at("large"), Buffer.alloc(1024 * 1024 + 1));
    const read = (flags: string[]) => readConfig(["--config-file", at("empty"), ...flags]);
    for (const [flag, file, want] of [
      ["--tlscacert", "empty", /cannot read the TLS CA certificate/],
      ["--tlscert", "large", /at most 1 MiB/],
      ["--tlskey", "missing", /cannot read the TLS key/],
      ["--tlskey", "good/key.pem", /does not belong/],
    ] as const) {
      assert.throws(() => read([...tlsFlags(), flag, at(file)]), want);
    }
    assert.match(read(tlsFlags("expired")).warnings.join(), /--tlscert expired on/);
    assert.deepEqual(read(["--tls", ...tlsFlags()]).warnings, []);
  });

  function at(name: string): string {
    return join(laptop.stateDir, name);
  }

  function tlsFlags(name = "server"): string[] {
    return [
      "--tlsverify",
      `--tlscacert=${at("ca.pem")}`,
      `--tlscert=${at(name)}/cert.pem`,
      `--tlskey=${at(name)}/key.pem`,
    ];
  }

  function sh(script: string): Promise<string> {
    return runAsClient(laptop, daemon, script);
  }
});
