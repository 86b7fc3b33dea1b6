import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { dayMs, OutsideCa } from "../certificates/site-certificates.ts";
import { skep } from "../cluster/test-cluster.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { serveCommand } from "../projects/deploy-project.ts";
import { until } from "../until.ts";

// The stack "site" has what versions store from 0.3.0 on. A released version makes it on the manager h1 and the worker
// h2, and this one must go on with it.

const waitMs = 120_000;
export const repositoryPassword = "released password";
/** Where the states in test/released have their repository. */
export const releasedRepository = "/var/backups/skep-released";

const compose = `
name: site
services:
  web:
    build: web
    command: ${serveCommand}
    routes: ["site.test:80"]
    secrets: [{ source: key, target: /www/key }]
    deploy: { update_config: { monitor: 1s } }
  notes:
    image: released:1
    stop_grace_period: 0s
    volumes: [notes:/notes]
volumes:
  notes:
secrets:
  key: { file: key.txt }
`;

/** Deploys with the command line of the daemon's version. The word is both the page and the secret. */
export function deploySite(manager: TestDaemon, word: string): Promise<string> {
  const at = (name: string) => join(manager.host.stateDir, "site", name);
  mkdirSync(at("web"), { recursive: true });
  writeFileSync(at("web/Dockerfile"), `FROM released:1\nRUN echo ${word} > /www/page\n`);
  writeFileSync(at("key.txt"), word);
  writeFileSync(at("compose.yaml"), compose);
  return skep(manager, "deploy", "--resolve-image", "never", "-f", at("compose.yaml"));
}

/** Makes two releases, moves the volume to h2, and backs it up before its last line. Resolves with the site's root. */
export async function makeSite(manager: TestDaemon, repository: string): Promise<string> {
  const run = (line: string) => skep(manager, ...line.split(" "));
  const note = (text: string) =>
    skep(manager, "service", "exec", "site_notes", "sh", "-c", `echo ${text} >> /notes/all`);
  const file = join(manager.host.stateDir, "secret");
  const authority = new OutsideCa();
  const { cert, key } = authority.issue({
    names: ["site.test"],
    untilMs: Date.now() + 3650 * dayMs,
  });
  writeFileSync(file, cert + key);
  await run(`secret create --label skep.certificate=true certificate ${file}`);
  writeFileSync(file, repositoryPassword);
  await run(`secret create restic ${file}`);
  await run("node update --availability pause h2");
  await deploySite(manager, "one");
  await run("node update --availability active h2");
  await deploySite(manager, "two");
  await note("moved");
  await run("volume move site_notes h2");
  await untilNotes(manager, "moved\n");
  await note("saved");
  await run(`swarm repository set ${repository} --password-secret restic`);
  await run("volume backup site_notes");
  await note("last");
  await run("swarm repository backup");
  return authority.root;
}

/** Checks all that `makeSite` has left, also by a rollback and a restore. */
export async function checkSite(manager: TestDaemon, rootFile: string): Promise<void> {
  const run = (line: string) => skep(manager, ...line.split(" "));
  await untilServed(manager, rootFile, "two");
  await untilNotes(manager, "moved\nsaved\nlast\n");
  assert.match(await run("volume ls --cluster --format {{.Name}}:{{.Node}}"), /^site_notes:h2$/m);
  assert.equal(
    await run("stack history site --format {{.Number}}:{{.State}}"),
    "2:serving\n1:deployed\n",
  );
  assert.match(await deploySite(manager, "two"), /^No changes/m);
  await run("stack rollback site --restore-values");
  await untilServed(manager, rootFile, "one");
  await run("volume restore site_notes");
  await untilNotes(manager, "moved\nsaved\n");
}

/** Waits until the node, or another address, serves this page and secret by HTTPS. */
export async function untilServed(
  { host }: TestDaemon,
  rootFile: string,
  word: string,
  ip = host.ip,
): Promise<void> {
  const options = [
    "-sm",
    "10",
    "--noproxy",
    "*",
    "--cacert",
    rootFile,
    "--resolve",
    `site.test:443:${ip}`,
  ];
  const get = () =>
    host
      .exec(["curl", ...options, "https://site.test/page", "https://site.test/key"])
      .catch(String);
  await until(
    `the site with "${word}"`,
    waitMs,
    async () => (await get()) === `${word}\n${word}`,
    500,
  );
}

export async function untilNotes(manager: TestDaemon, want: string): Promise<void> {
  const read = () => manager.skep("service", "exec", "site_notes", "cat", "/notes/all");
  await until(
    `the notes ${JSON.stringify(want)}`,
    waitMs,
    async () => (await read()).stdout === want,
    1000,
  );
}
