import assert from "node:assert/strict";
import {
  chmodSync,
  linkSync,
  readdirSync,
  readFileSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import {
  buildxDocker,
  type DockerShell,
  withoutBuildx,
} from "../../support/builds/buildx-docker.ts";
import { docker, getJson, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { writeFiles } from "../../support/folders.ts";
import { basic, TestRegistry } from "../../support/images/test-registry.ts";
import { until } from "../../support/until.ts";

const from = "FROM base:1";
const shells = { 2: await buildxDocker(2), 5: await buildxDocker(5) };
const isInstalled = shells[2] !== undefined && shells[5] !== undefined;

(isInstalled ? describe : describe.skip)(
  `builds by buildx and Compose${isInstalled ? "" : ` (${withoutBuildx})`}`,
  function () {
    this.timeout(180_000);
    let cluster: TestCluster;
    let daemon: TestDaemon;

    before(async () => {
      cluster = await TestCluster.create({ managers: 0, spares: 1, images: [{ tag: "base:1" }] });
      daemon = must(cluster.spares[0], "the daemon");
    });
    after(async () => await cluster?.destroy());

    function project(name: string, files: Readonly<Record<string, string>>): string {
      return writeFiles(join(daemon.host.stateDir, name), files);
    }

    const attempt = (folder: string, script: string, compose: 2 | 5 = 5): ReturnType<DockerShell> =>
      must(shells[compose], "the plugins")(daemon, folder, script);

    /** Both outputs of a script that must succeed. */
    async function run(...args: Parameters<typeof attempt>): Promise<string> {
      const { exitCode, stdout, stderr } = await attempt(...args);
      assert.equal(exitCode, 0, stdout + stderr);
      return stdout + stderr;
    }

    const inImage = async (image: string, script: string): Promise<string> =>
      (await docker(daemon, "run", "--rm", image, "sh", "-c", script)).trim();

    it("leaves the image on the node, with arguments, target, labels, hosts and secrets", async () => {
      const folder = project("first", {
        Dockerfile: `${from} AS wanted
        ARG WORD
        RUN --mount=type=secret,id=file,required --mount=type=secret,id=var,env=VAR \\
          --mount=type=secret,id=absent echo "$WORD $(cat /run/secrets/file) $VAR" | tee /word
        RUN grep gate /etc/hosts > /hosts
        FROM 127.0.0.1:1/never-pulled`,
        secret: "sesame",
      });
      const build = (word: string) =>
        `V='"a\\&],' docker build -t app:1 -t app:2 --target wanted --build-arg WORD=${word} --label a=b --iidfile id \\
        --secret id=file,src=secret --secret id=var,env=V --add-host gate:host-gateway .`;
      const output = await run(folder, build("one"));
      assert.match(output, /\[3\/4\] RUN --mount.*\n#\d+ [\d.]+ one sesame "a\\&\],\n/);
      const image = await getJson<{ Id: string; RepoTags: string[]; Config: { Labels: object } }>(
        daemon,
        "/images/app:1/json",
      );
      assert.deepEqual(
        [image.Id, image.RepoTags, image.Config.Labels],
        [readFileSync(join(folder, "id"), "utf8"), ["app:1", "app:2"], { a: "b" }],
      );
      assert.doesNotMatch(JSON.stringify(image), /VAR=/);
      assert.match(await inImage("app:1", "cat /hosts"), /^[1-9][\d.]+\tgate$/);
      assert.match(await run(folder, build("one")), /RUN grep.*\n#\d+ CACHED/);
      await run(folder, build("two"));
      assert.match(await inImage("app:1", "cat /word"), /^two /);
      assert.equal(await docker(daemon, "ps", "--all", "--quiet"), "");
    });

    it("gets the files that the Dockerfile reads and .dockerignore leaves, as they are", async () => {
      const many = Array.from({ length: 300 }, (_, index) => [`src/many/${index}`, `${index}\n`]);
      const folder = project("files", {
        "ci/real": `${from}\nCOPY src /src\nCOPY linked/ *.txt /other/`,
        ".dockerignore": "\ufeff# note\r\n**/*.log\r\n!/src/kept.log\r\nsrc/über\r\n",
        "src/a.log": "",
        "src/kept.log": "",
        "src/über": "",
        "src/größe": "",
        "src/run": "text",
        "src/large": "0123456789".repeat(1_000_000),
        "target/t": "",
        "a.txt": "",
        ...Object.fromEntries(many),
      });
      chmodSync(join(folder, "src/run"), 0o750);
      linkSync(join(folder, "src/run"), join(folder, "src/same"));
      symlinkSync("/etc/passwd", join(folder, "src/link"));
      symlinkSync("target", join(folder, "linked"));
      symlinkSync("real", join(folder, "ci/Dockerfile"));
      // The daemon would refuse this name, if it were sent.
      writeFileSync(Buffer.concat([Buffer.from(`${folder}/unread`), Buffer.of(0xff)]), "");
      await run(folder, "chown -R 7:7 src && docker build -t files -f ci/Dockerfile .");
      assert.equal(
        await inImage(
          "files",
          "cd /src; echo * /other/* $(stat -c '%a %u' run) $(cat same) $(readlink link)",
        ),
        "größe kept.log large link many run same /other/a.txt /other/t 750 0 text /etc/passwd",
      );
      const sum = "cd src; md5sum large many/* | awk '{ print $1 }' | md5sum";
      assert.equal(await inImage("files", sum), (await run(folder, `LC_ALL=C; ${sum}`)).trim());
    });

    it("builds from a Dockerfile or an archive on the standard input", async () => {
      const folder = project("input", { Dockerfile: `${from}\nCOPY word /`, word: "archive" });
      await run(
        folder,
        `tar -cz . | docker build -t packed - && echo '${from}' | docker build -t piped -`,
      );
      assert.equal(await inImage("packed", "cat /word"), "archive");
      await getJson(daemon, "/images/piped/json");
    });

    it("pushes, and pulls a base image with the client's login", async () => {
      const registry = await TestRegistry.start(daemon.host, "host");
      try {
        const { address } = await registry.serve((request, answer) => {
          if (request.headers.authorization === basic("ann:secret"))
            registry.forward(request, answer);
          else answer.writeHead(401, { "www-authenticate": 'Basic realm="test"' }).end();
        });
        const name = `${address}/private`;
        const folder = project("login", {
          Dockerfile: `${from}\nENV ORIGIN=pushed`,
          child: `FROM ${name}`,
        });
        await run(folder, `echo secret | docker login -u ann --password-stdin ${address}`);
        await run(folder, `docker build --push -t ${name} . && docker tag base:1 ${name}`);
        await run(folder, "docker build --pull -t child -f child .");
        assert.equal(await inImage("child", "echo $ORIGIN"), "pushed");
      } finally {
        registry.close();
      }
    });

    for (const version of [2, 5] as const) {
      it(`serves build and up --build of Compose ${version}, for services with one context`, async () => {
        const service = (NAME: string) => ({
          build: { context: ".", args: { NAME } },
          network_mode: "none",
        });
        const folder = project(`compose${version}`, {
          Dockerfile: `${from}\nARG NAME\nENV NAME=$NAME\nCOPY word /\nCMD echo $NAME-$(cat /word)`,
          "compose.yaml": JSON.stringify({ services: { a: service("a"), b: service("b") } }),
          word: "old",
        });
        await run(folder, "docker compose build", version);
        assert.match(await docker(daemon, "run", "--rm", `compose${version}-b`), /^b-old/);
        const output = await run(
          folder,
          "echo new > word && docker compose up --build && docker compose down",
          version,
        );
        for (const name of ["a", "b"]) assert.ok(output.includes(`| ${name}-new`), output);
      });
    }

    const withInputs = {
      Dockerfile: `FROM parent
      COPY --from=more . /more
      COPY . /own
      RUN --mount=type=ssh,required test -S "$SSH_AUTH_SOCK"`,
      ".dockerignore": "*\n!a\n!b",
      a: "a",
      b: "b",
      "more/.dockerignore": "d*\n.d*",
      "more/dropped": "",
      "more/kept": "kept",
    };
    const makeKey = "ssh-keygen -q -t ed25519 -N '' -f key";

    it("takes named contexts and an ssh key, and follows changes of the files", async () => {
      const folder = project("named", withInputs);
      const build =
        "docker build -t named --build-context more=more --build-context parent=docker-image://base:1 --ssh default=key .";
      await run(folder, `${makeKey} && ${build}`);
      const show = "echo /more/* /own/* $(cat /more/* /own/*)";
      assert.equal(await inImage("named", show), "/more/kept /own/a /own/b keptab");
      await run(folder, `rm b && printf A > a && printf KEPT > more/kept && ${build}`);
      assert.equal(await inImage("named", show), "/more/kept /own/a KEPTA");
    });

    it("serves Docker 20, which asks POST /build for BuildKit and sends its files in a session", async () => {
      const folder = project("old", {
        Dockerfile: `${from}\nCOPY word /\nRUN --mount=type=secret,id=s cat /run/secrets/s >> /word`,
        word: "a",
      });
      const build = "DOCKER_BUILDKIT=1 /usr/bin/docker build -t old --secret id=s,src=word .";
      assert.match(
        await run(folder, `DOCKER_CONFIG=$PWD/none ${build}`),
        /#\d+ \[2\/3\] COPY word/,
      );
      assert.equal(await inImage("old", "cat /word"), "aa");
    });

    it("gives one service of Compose the image of another", async () => {
      const contexts = { parent: "service:base", more: "./more" };
      const services = {
        base: { build: { dockerfile_inline: `${from}\nENV WORD=inherited` } },
        app: { build: { context: ".", additional_contexts: contexts, ssh: ["default=key"] } },
      };
      const files = { ...withInputs, "compose.yaml": JSON.stringify({ services }) };
      await run(project("linked", files), `${makeKey} && docker compose build app`);
      assert.equal(await inImage("linked-app", "echo $WORD $(cat /more/*)"), "inherited kept");
    });

    for (const [words, want] of [
      ["-f failing .", /Dockerfile line 2: The command .* non-zero code: 7/],
      ["-f missing .", /Cannot locate specified Dockerfile: missing/],
      ["-f secret .", /secret required but no secret with id key found/],
      ["-o out .", /does not support --output type=local/],
      ["--check .", /does not support --check/],
      ["--build-context more=http://127.0.0.1:1/a.tar .", /does not support a named context/],
      [
        "http://127.0.0.1:1/context.tar",
        /does not support a context or a Dockerfile from Git or from a URL/,
      ],
    ] as const) {
      it(`fails for "docker build ${words}", and says why`, async () => {
        const folder = project("wrong", {
          Dockerfile: from,
          failing: `${from}\nRUN exit 7`,
          secret: `${from}\nRUN --mount=type=secret,id=key,required,env=KEY true`,
        });
        const { exitCode, stderr } = await attempt(folder, `docker build -t wrong ${words}`);
        assert.match(stderr, want);
        assert.notEqual(exitCode, 0);
        assert.equal((await daemon.api("GET", "/images/wrong/json")).status, 404);
      });
    }

    it("ends the step when the client is killed", async () => {
      const sleep = `sleep 100.${process.pid}`;
      const folder = project("killed", { Dockerfile: `${from}\nRUN /bin/env ${sleep}` });
      const isRunning = async () => (await tryCommand("pgrep", ["-fx", sleep])).exitCode === 0;
      const client = attempt(
        folder,
        'echo $$ > pid; exec "$DOCKER_CONFIG/cli-plugins/docker-buildx" build .',
      );
      await until("the step", 60_000, isRunning, 100);
      process.kill(Number(readFileSync(join(folder, "pid"), "utf8")), "SIGKILL");
      await client;
      await until(
        "the cleanup",
        30_000,
        async () => readdirSync(join(daemon.host.stateDir, "d/build/work")).length === 0,
      );
      assert.equal(await isRunning(), false);
    });

    it("shows the cache, and prunes it unless it is too new or too small", async () => {
      const folder = project("cache", { Dockerfile: `${from}\nRUN cp /bin/busybox /copy` });
      assert.match(
        await run(folder, "docker build . && docker buildx du"),
        /^skep\s+true\s+[\d.]+MB\s+.*seconds? ago/m,
      );
      const prune = "docker builder prune --force";
      assert.match(
        await run(folder, `${prune} --filter until=1h; ${prune} --reserved-space 1GB`),
        /^(Total:\s+0B\n){2}$/,
      );
      assert.match(await run(folder, prune), /^Total:\s+[\d.]+MB/m);
      assert.match(await run(folder, "docker buildx du"), /^Total:\s+0B/m);
    });
  },
);
