import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { join } from "node:path";
import { skep } from "../cluster/test-cluster.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { DeployProject } from "../projects/deploy-project.ts";
import { until } from "../until.ts";

// The stack "wiki" has what versions store from 0.4.0 on: each kind of a project's files, and a build cache.

export const floatingIp = "10.77.0.100";

/** Too large for a secret, so it travels as an encrypted image. */
const large = createHash("shake256", { outputLength: 70_000 }).digest("hex");

const files = {
  "compose.yaml": `
x-quick: &quick { stop_grace_period: 0s, deploy: { update_config: { monitor: 1s } } }
services:
  app:
    <<: *quick
    build: app
    volumes:
      - pages:/pages
      - ./app.conf:/app.conf:ro
      - ./assets:/assets:ro
      - ./themes:/themes
      - ./uploads:/uploads
  db:
    <<: *quick
    image: with-volume:1
  editor:
    <<: *quick
    image: released:1
    volumes: [./settings.json:/settings.json]
  report:
    image: released:1
    command: ["true"]
    deploy: { mode: replicated-job, labels: { skep.schedule: "0 0 29 2 *" } }
volumes:
  pages:
`,
  "app/Dockerfile": "FROM released:1\nCOPY *.txt /\nRUN cp /a.txt /built\nVOLUME /cache\n",
  "app/a.txt": "built\n",
  "app/README.md": "The build does not read this.\n",
  "db/Dockerfile": "FROM released:1\nRUN mkdir /rows\nVOLUME /rows\n",
  "app.conf": "conf\n",
  "assets/large.txt": `${large}\nlarge\n`,
  "themes/a.css": "theme\n",
  "settings.json": "{}\n",
};

export function wikiOn(manager: TestDaemon): DeployProject {
  return new DeployProject(manager, "wiki", files);
}

/** Deploys with the command line of the daemon's version. */
export function deployWiki({ daemon, folder }: DeployProject): Promise<string> {
  return skep(daemon, "deploy", "--resolve-image", "never", "-f", join(folder, "compose.yaml"));
}

/** Builds and deploys the stack, and writes to its volumes. */
export async function makeWiki(wiki: DeployProject): Promise<void> {
  await buildDatabase(wiki);
  await deployWiki(wiki);
  const script = "for name in pages themes uploads; do echo $name > /$name/new; done";
  await skep(wiki.daemon, "service", "exec", "wiki_app", "sh", "-c", script);
}

/** Checks all that `makeWiki` has left. */
export async function checkWiki(wiki: DeployProject): Promise<void> {
  const paths =
    "/built /app.conf /assets/large.txt /themes/a.css /pages/new /themes/new /uploads/new";
  const read = ["service", "exec", "wiki_app", "tail", "-qn1", ...paths.split(" ")];
  const look = () => skep(wiki.daemon, ...read).catch(() => "");
  assert.equal(
    await until("the files of the wiki", 120_000, look, 1_000),
    "built\nconf\nlarge\ntheme\npages\nthemes\nuploads\n",
  );
  assert.match(await deployWiki(wiki), /^No changes/m);
  assert.match(await buildDatabase(wiki), /RUN mkdir \/rows\n ---> Using cache/);
}

function buildDatabase({ daemon, folder }: DeployProject): Promise<string> {
  return skep(daemon, "build", "-t", "with-volume:1", join(folder, "db"));
}
