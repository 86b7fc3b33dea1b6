import assert from "node:assert/strict";
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { must } from "../../../src/base/assert.ts";
import { makeSshHome, noOwnDaemon } from "../../support/cluster/ssh-hosts.ts";
import { skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { binaries, projectRoot } from "../../support/cluster/test-daemon.ts";
import { startUserSshd } from "../../support/cluster/user-logins.ts";
import { writeFiles } from "../../support/folders.ts";
import { until } from "../../support/until.ts";

type Variables = Record<string, string>;

/** The parts of both kinds of workflow that the test reads. */
interface Job {
  readonly environment?: { readonly url: string };
  readonly script?: readonly string[];
  readonly steps?: readonly { readonly run?: string; readonly env?: Variables }[];
}

const shop = join(projectRoot, "examples/shop");
const read = (file: string) => readFileSync(join(shop, file), "utf8");
const [github, gitlab] = [".github/workflows/deploy.yml", ".gitlab-ci.yml"].map((file) =>
  parse(read(file)),
);
const workflows: Record<"GitHub" | "GitLab", { env: Variables; jobs: Record<string, Job> }> = {
  GitHub: github,
  GitLab: { env: gitlab.variables, jobs: gitlab },
};

// The shop's compose files stay as they are. Its programs give way to a server that shows the database's password.
const standIn = {
  Dockerfile: `FROM base:1\nCOPY --chmod=755 tools /bin\nSTOPSIGNAL SIGKILL\nCMD ["httpd", "-f", "-p", "8000", "-h", "/run"]\n`,
  ...Object.fromEntries(
    ["curl", "python3", "pg_isready"].map((name) => [`tools/${name}`, "#!/bin/sh\n"]),
  ),
};

describe("the shop's workflows", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  /** What the README says to store at GitHub or GitLab. */
  let stored: Variables;
  const at = (path: string) => join(cluster.first.host.stateDir, path);
  const listed = async (line: string) =>
    (await skep(cluster.first, ...line.split(" "))).trim().split("\n");

  function shell(home: string, script: string, variables: Variables): Promise<string> {
    const PATH = `${home}/bin:${at("bin")}:/usr/bin:/bin`;
    const all = Object.entries({ HOME: home, PATH, ...noOwnDaemon(home), ...variables });
    const env = ["env", "-i", "-C", at("checkout"), ...all.map((pair) => pair.join("="))];
    return cluster.first.host.exec([...env, "sh", "-ec", script]);
  }

  /** Runs a job in a new home, and returns the address that the workflow shows for it. */
  async function runJob(kind: keyof typeof workflows, name: string, number = ""): Promise<string> {
    const fill = (text: string) =>
      text
        .replaceAll(/\$\{\{ github.event.number \}\}|\$CI_MERGE_REQUEST_IID/g, number)
        .replaceAll(/\$\{\{ (?:vars|secrets)\.(\w+) \}\}/g, (_, key) => must(stored[key], key));
    const { steps = [], script = [], environment } = must(workflows[kind].jobs[name], name);
    const home = at(`${name}${number}${kind}`);
    makeSshHome(home);
    for (const key of ["id_ed25519", "id_ed25519.pub"]) rmSync(join(home, ".ssh", key));
    for (const { run, env } of [...steps, ...script.map((line) => ({ run: line, env: stored }))]) {
      const variables = Object.entries({ ...workflows[kind].env, ...env }).map(([key, text]) => [
        key,
        fill(text),
      ]);
      if (run) await shell(home, run, Object.fromEntries(variables));
    }
    return fill(environment?.url ?? "");
  }

  function passwordAt(url: string): Promise<string> {
    const { host } = cluster.first;
    const curl = ["curl", "-fsk", "-m5", "--noproxy", "*", "--connect-to", `::${host.ip}:`];
    return until(url, 60_000, () =>
      host.exec([...curl, `${url}/secrets/db_password`]).catch(() => undefined),
    );
  }

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{ tag: "base:1" }] });
    await startUserSshd(cluster.first);
    cpSync(shop, at("checkout"), { recursive: true });
    for (const service of ["web", "db", "redis"]) writeFiles(at(`checkout/${service}`), standIn);
    for (const folder of ["bin", "admin"]) mkdirSync(at(folder));
    symlinkSync(binaries.skep, at("bin/skep"));
    symlinkSync(process.execPath, at("bin/node"));
    const setUp = read("README.md").match(/^(head -c|ssh-keygen|skep user) .*/gm) ?? [];
    const output = await shell(at("admin"), setUp.join("\n"), {
      SKEP_HOST: `unix://${cluster.first.socket}`,
    });
    stored = {
      SKEP_HOST: must(/SKEP_HOST='?([^\s']+)/.exec(output)?.[1], output),
      SKEP_KNOWN_HOSTS: must(output.match(/^\S+ \S+ AAAA\S+$/gm), output).join("\n"),
      SKEP_ARCHIVE: "",
      SKEP_PRODUCTION_KEY: readFileSync(at("admin/production-key"), "utf8").trim(),
      SKEP_PREVIEW_KEY: readFileSync(at("admin/preview-key"), "utf8").trim(),
    };
  });
  after(() => cluster?.destroy());

  it("stop at once without their key", async () => {
    const variables = { ...stored, SKEP_SSH_KEY: "" };
    await assert.rejects(shell(at("admin"), "sh ci-setup", variables), /SKEP_SSH_KEY: is empty/);
  });

  it("deploy main, and each pull request at an address of its own, without production's password", async () => {
    const urls = await Promise.all([
      runJob("GitHub", "production").then(() => runJob("GitLab", "production")),
      runJob("GitHub", "preview", "7"),
      runJob("GitLab", "preview", "8"),
    ]);
    assert.equal(new Set(urls).size, 3);
    const [production, seventh, eighth] = await Promise.all(urls.map(passwordAt));
    assert.notEqual(seventh, production);
    assert.equal(seventh, eighth);
    assert.match(
      (await listed("stack ls")).join(),
      /EXPIRES,shop +4 *,shop-pr-7 +4 +20.*,shop-pr-8 +4 +20/,
    );
  });

  it("remove the copies of closed requests with their data", async () => {
    const volumes = () => listed("volume ls --cluster -q");
    assert.equal((await volumes()).length, 3);
    await Promise.all([runJob("GitHub", "end-preview", "7"), runJob("GitLab", "end-preview", "8")]);
    assert.deepEqual([await listed("stack ls -q"), await volumes()], [["shop"], ["shop_data"]]);
  });

  it("leave production's data until the user asks for that too", async () => {
    assert.ok((await listed("stack rm shop")).includes("Keeping volume shop_data"));
    assert.deepEqual(await listed("stack rm --volumes shop"), ["Removed volume shop_data"]);
    assert.equal((await listed("secret ls -q")).length, 2);
  });
});
