import assert from "node:assert/strict";
import { PassThrough, Readable } from "node:stream";
import { hintForDockerCommand } from "../../../src/cli/help/docker-commands.ts";
import type { SecretInput } from "../../../src/cli/input/read-secret.ts";
import { readInput } from "../../../src/cli/secret/secret-and-config-commands.ts";
import { permissionDeniedFor } from "../../../src/client/connection/permission-denied.ts";
import { withSkepCommands } from "../../../src/client/connection/response-error.ts";

describe("error messages of skep", () => {
  it("suggest skep commands where the API suggests docker's", () => {
    assert.equal(
      withSkepCommands('Use "docker swarm init" or "docker swarm join" to connect; "docker info"'),
      'Use "skep swarm init" or "skep swarm join" to connect; "skep info"',
    );
    assert.equal(withSkepCommands('image "docker run"'), 'image "docker run"');
  });

  it("name the group that may use the socket", () => {
    const host = "unix:///run/skep.sock";
    assert.match(
      permissionDeniedFor(host, "root"),
      /^permission denied .*: use sudo, or start skepd with --gr/,
    );
    assert.match(
      permissionDeniedFor(host, "ops"),
      /use sudo, or join the group ops: "sudo usermod -aG ops/,
    );
  });

  const words: { word: string; want: RegExp | undefined }[] = [
    { word: "run", want: /docker -H unix:\/\/\/s run …; .*skep service create/ },
    { word: "rename", want: /docker -H unix:\/\/\/s rename …$/ },
    { word: "compose", want: /skep stack deploy/ },
    { word: "search", want: /web sites/ },
    { word: "servise", want: undefined },
  ];
  for (const { word, want } of words) {
    it(`suggest an alternative for "skep ${word}"`, () => {
      const hint = hintForDockerCommand([word], () => "unix:///s");
      if (want === undefined) assert.equal(hint, undefined);
      else assert.match(hint ?? "", want);
    });
  }
});

describe("a secret or config from standard input", () => {
  function terminal(): { input: PassThrough & SecretInput; raw: boolean[] } {
    const raw: boolean[] = [];
    const setRawMode = (isRaw: boolean): void => void raw.push(isRaw);
    return { input: Object.assign(new PassThrough(), { isTTY: true, setRawMode }), raw };
  }

  it("is prompted for on a terminal, without echoing a secret", async () => {
    const { input, raw } = terminal();
    const output = new PassThrough();
    const given = readInput("secret", input, output);
    input.write(" pass word \r");
    assert.equal((await given).toString(), " pass word ");
    assert.deepEqual(raw, [true, false]);
    assert.match(String(output.read()), /^Type the secret and press Enter/);
  });

  it("is read to the end of the input for a config", async () => {
    const { input, raw } = terminal();
    const output = new PassThrough();
    const given = readInput("config", input, output);
    input.end("a\nb\n");
    assert.equal((await given).toString(), "a\nb\n");
    assert.deepEqual(raw, []);
    assert.match(String(output.read()), /^Type the config, then press Ctrl-D/);
  });

  it("is read from a pipe without a prompt, up to a limit", async () => {
    const output = new PassThrough();
    const pipe = Readable.from([Buffer.from("x\n")]);
    assert.equal((await readInput("secret", pipe, output)).toString(), "x\n");
    assert.equal(output.read(), null);
    const endless = Readable.from(
      (function* () {
        for (;;) yield Buffer.alloc(1024 * 1024);
      })(),
    );
    await assert.rejects(readInput("secret", endless, output), /is larger than 4 MiB/);
  });
});
