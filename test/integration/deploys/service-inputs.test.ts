import assert from "node:assert/strict";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";

const idle = `command: [sh, -c, "trap exit TERM; sleep 1000 & wait"], deploy: { update_config: { monitor: 100ms } }`;
const plain = "image: skep-test";

function compose(services: Record<string, string>, rest = ""): string {
  const lines = Object.entries(services).map(([name, keys]) => `  ${name}: { ${keys}, ${idle} }`);
  return `services:\n${lines.join("\n")}\n${rest}`;
}

describe("the inputs of each service", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  const project = (stack: string, files: Record<string, string>) =>
    new DeployProject(cluster.first, stack, files);
  const pendingOf = (app: DeployProject) => app.skep("env ls --format {{.Name}}={{.Pending}}");

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{}] });
  });
  after(async () => await cluster?.destroy());

  it("keep a password from the shell in a config, and never write its placeholder into a secret", async () => {
    const app = project("hidden", {
      "compose.yaml": compose(
        { web: `${plain}, configs: [conf], secrets: [pw, token, url]` },
        `configs: { conf: { content: "password=$PW level=$LEVEL" } }\nsecrets: { pw: { environment: PW }, token: { environment: TOKEN }, url: { environment: URL } }`,
      ),
      ".env": "LEVEL=info\nDB=one\nURL=$TOKEN@$DB",
    });
    const shell = { PW: "hunter1", TOKEN: "token1" };
    await app.skep("deploy", 0, shell);
    await app.skep("env set LEVEL=debug");
    assert.equal(await app.skep("service exec web cat /conf"), "password=hunter1 level=debug");
    assert.match(await app.skep("env set DB=two"), /the secret url, which also needs TOKEN/);
    assert.equal(await app.skep("service exec web cat /run/secrets/url"), "token1@one");
    assert.equal(await pendingOf(app), "DB=hidden_web\nLEVEL=\nPW=\nTOKEN=\nURL=\n");
    assert.doesNotMatch(await app.skep("deploy", 0, shell), /WARNING/);
    assert.equal(await app.skep("service exec web cat /run/secrets/url"), "token1@two");
  });

  it("show a stored value as pending while a service has lost it", async () => {
    const app = project("lost", {
      "compose.yaml": compose({ web: `${plain}, environment: { PW: $PW, LEVEL: $LEVEL }` }),
      ".env": "PW=first\nLEVEL=info",
    });
    await app.skep("deploy");
    await app.skep("env set PW=a{{second}}");
    assert.equal(await pendingOf(app), "LEVEL=\nPW=\n");
    assert.match(await app.skep("env ls --format {{.Name}}={{.Source}}"), /^PW=the store$/m);
    await app.skep("service rollback --restore-values web");
    assert.equal(await pendingOf(app), "LEVEL=\nPW=lost_web\n");
    await app.skep("env set PW=a{{second}}");
    assert.equal(await pendingOf(app), "LEVEL=\nPW=\n");
  });

  it("decide what `env set` changes after a partial deploy, also for a stopped service", async () => {
    const files = (version: string) => {
      const keys = `${plain}, environment: { MODE: ${version}-$LEVEL }, configs: [page]`;
      return {
        "compose.yaml": compose({ web: keys, worker: keys }, "configs: { page: { file: page } }"),
        page: version,
      };
    };
    const app = project("partial", {
      ...files("old"),
      ".env": "LEVEL=info",
      "stray.yaml": compose({ stray: plain }),
    });
    await app.skep("deploy");
    await app.skep("stack deploy -c stray.yaml partial");
    app.write(files("new"));
    await app.skep("deploy web");
    await app.skep("stack stop web");
    assert.match(await app.skep("env set LEVEL=debug"), /partial_web stays stopped/);
    assert.match(await app.skep("service exec worker env"), /^MODE=old-debug$/m);
    assert.equal(await app.skep("service exec worker cat /page"), "old");
    await app.skep("stack start web");
    assert.match(await app.skep("service exec web env"), /^MODE=new-debug$/m);
    assert.match(await app.skep("deploy"), /partial_stray is not part of this release and stays/);
    await app.skep("env set LEVEL=trace");
    await app.skep("rollback --to 2 --keep-variables");
    assert.match(await app.skep("service exec worker env"), /^MODE=old-trace$/m);
  });

  it("make a deploy apply a stored build secret, but not a token from the shell", async () => {
    const app = project("secret", {
      "compose.yaml": compose(
        { web: "build: { context: ., secrets: [key] }" },
        "secrets: { key: { environment: KEY } }",
      ),
      Dockerfile: "FROM skep-test\nRUN --mount=type=secret,id=key cp /run/secrets/key /key",
    });
    await app.skep("deploy", 0, { KEY: "job1" });
    assert.match(await app.skep("deploy", 0, { KEY: "job2" }), /No changes/);
    await app.skep("env set KEY=stored");
    assert.match(await app.skep("deploy --no-build"), /No changes/);
    assert.equal(await pendingOf(app), "KEY=secret_web\n");
    await app.skep("deploy");
    assert.equal(await app.skep("service exec web cat /key"), "stored");
    assert.equal(await pendingOf(app), "KEY=\n");
    assert.match(await app.skep("deploy"), /No changes/);
  });

  it("apply flags to the named service, and run the project's code on request", async () => {
    const keys = "build: ., volumes: [/data]";
    const app = project("flags", {
      "compose.yaml": compose({ web: `${keys}, depends_on: [api]`, api: keys }),
      Dockerfile: "FROM skep-test\nARG COLOUR=red\nENV COLOUR=$COLOUR\nCOPY code /code",
      code: "one",
    });
    assert.match(await app.skep("deploy --no-build", 1), /has not built the image flags-api/);
    await app.skep("deploy");
    assert.doesNotMatch(await app.skep("service run web cat /code"), /differs/);
    for (const name of ["web", "api"]) await app.skep(`service exec ${name} touch /data/mark`);
    await app.skep("deploy -V --no-cache --build-arg COLOUR=blue web");
    assert.match(await app.skep("service exec web env"), /^COLOUR=blue$/m);
    assert.match(await app.skep("service exec api env"), /^COLOUR=red$/m);
    assert.equal(await app.skep("service exec web ls /data"), "");
    assert.equal(await app.skep("service exec api ls /data"), "mark\n");
    app.write({ code: "two" });
    assert.match(await app.skep("service run web cat /code"), /^one.*differs from this folder/s);
    assert.equal((await app.run("service run --build web cat /code")).stdout, "two");
    assert.match(await app.skep("deploy --no-build"), /No changes/);
    assert.match(await app.skep("deploy"), /builds flags_web without `--build-arg COLOUR`/);
  });

  it("restart nothing without its stopped dependency, and start no second server", async () => {
    const app = project("needs", {
      "compose.yaml": compose(
        {
          db: `${plain}, environment: [PW], volumes: ["data:/data"]`,
          web: `${plain}, environment: [PW, LEVEL], depends_on: { db: { condition: service_started } }`,
        },
        "volumes: { data: {} }",
      ),
    });
    await app.skep("deploy");
    assert.match(
      await app.skep("service run --build db", 125),
      /needs_db is running with volume needs_data/,
    );
    await app.skep("stack stop db");
    const { length } = await app.tasks();
    assert.match(await app.skep("env set PW=hunter2"), /needs_web would restart without it/);
    assert.match(await app.skep("env set LEVEL=debug"), /needs_db is stopped/);
    assert.equal((await app.tasks()).length, length);
  });

  it("do not hide a bad value of a stopped service behind its former one", async () => {
    const app = project("bad", {
      "compose.yaml": compose({ web: `${plain}, entrypoint: [$PROGRAM]` }).replace(
        "monitor:",
        "order: start-first, monitor:",
      ),
      ".env": "PROGRAM=env",
    });
    await app.skep("deploy");
    await app.skep("stack stop");
    await app.skep("env set PROGRAM=absent");
    assert.match(await app.skep("stack start --wait-timeout 8s", 1), /did not start/);
    await app.skep("env set PROGRAM=env");
    assert.equal(await app.skep("service exec web echo up"), "up\n");
  });

  for (const [stack, mode] of Object.entries({
    job: "deploy: { mode: replicated-job, restart_policy: { condition: none } }",
    once: 'restart: "no"',
  }))
    it(`start a service only after its changed migration (${stack})`, async () => {
      const app = project(stack, {
        "compose.yaml": compose(
          {
            web: `${plain}, depends_on: { migrate: { condition: service_completed_successfully } }`,
          },
          `  migrate: { ${plain}, command: [sh, -c, "sleep 1; test $PW != bad"], ${mode} }`,
        ),
        ".env": "PW=one",
      });
      for (const line of ["deploy", "stack stop", "stack start", "stack stop", "env set PW=bad"])
        await app.skep(line);
      assert.match(await app.skep("stack start", 1), /_web did not start, because/);
      await app.skep("env set PW=two");
      await app.skep("stack start");
      assert.equal(await app.skep("service exec web echo up"), "up\n");
    });

  it("never give a service the image that another stack has built under its name", async () => {
    const files = (code: string) => ({
      "compose.yaml": compose({ web: "build: ., image: shared", worker: "image: shared" }),
      Dockerfile: "FROM skep-test\nCOPY code /code",
      code,
    });
    const production = project("production", files("stable"));
    await production.skep("deploy");
    await project("staging", files("untested")).skep("deploy");
    assert.match(await production.skep("deploy worker"), /No changes/);
    assert.match(await production.skep("deploy --no-build"), /No changes/);
  });

  it("show the guard a forgotten file or variable", async () => {
    const app = project("slips", {
      "compose.yaml": compose({ web: `${plain}, environment: [DB, RELEASE]` }),
      "prod.yaml": compose({ proxy: plain }, "x-skep-on-undo: refuse"),
      ".env": "DB=development",
      "prod.env": "DB=production",
    });
    const [both, shell] = ["deploy -f compose.yaml -f prod.yaml", { RELEASE: "1" }];
    await app.skep(`${both} --env-file prod.env`, 0, shell);
    assert.match(
      await app.skep(both, 1, shell),
      /does not read prod\.env.*`--env-file prod\.env`/s,
    );
    assert.match(await app.skep(`${both} --env-file prod.env`, 1), /lacks RELEASE/);
    assert.match(
      await app.skep("deploy --env-file prod.env", 1, shell),
      /`-f compose\.yaml -f prod\.yaml`/,
    );
    assert.doesNotMatch(await app.skep("service run web true"), /WARNING/);
    assert.match(await app.skep("service run --build web env", 125), /does not read prod\.env/);
    const run = both.replace("deploy", "service run --build");
    assert.match(
      await app.skep(`${run} --env-file prod.env web env`, 0, shell),
      /^DB=production$/m,
    );
    assert.match((await app.answer("deploy --on-undo ask", "n")).outcome, /exit 1/);
    assert.doesNotMatch(
      await app.skep(`${both} --env-file prod.env`, 0, { RELEASE: "2" }),
      /WARNING/,
    );
  });
});
