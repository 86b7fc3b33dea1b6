import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import { runCommand } from "../../src/base/command.ts";
import { inNetworkNamespace } from "../../src/base/kernel/linux.ts";
import { docker, TestCluster } from "../../test/support/cluster/test-cluster.ts";
import { buildTestImage } from "../../test/support/images/test-image.ts";
import { clientEnv } from "./clients.ts";
import { writeProject } from "./projects.ts";
import { standInBuildKit } from "./stand-in-buildkit.ts";

// Lets the buildx plugin boot a stand-in for BuildKit's image. Its buildctl relays to a server in this process, which
// delivers a prepared image for `--load`.

// Buildx takes the local image when its pull fails, which it does at once with this registry.
const tag = "127.0.0.1:1/buildkit:stand-in";
const port = 1234;
const buildctl = `#!/bin/sh
echo "$*" >> /calls
if [ "$1" = dial-stdio ]; then exec nc 127.0.0.1 ${port}; fi
`;
const upper = [{ name: "bin/buildctl", content: buildctl, mode: 0o755 }];
const images = [{ tag, upper, entrypoint: ["sh", "-c", "sleep 300", "sh"] }];
const server = standInBuildKit(await buildTestImage({ tag: "result:1", cmd: ["echo", "loaded"] }));
const cluster = await TestCluster.create({ managers: 0, spares: 1, images });
try {
  const daemon = must(cluster.spares[0], "the daemon");
  inNetworkNamespace(join("/run/netns", daemon.host.name), () => server.listen(port));
  const options = { env: await clientEnv(daemon), timeoutMs: 120_000 };
  const buildx = ["-H", `unix://${daemon.socket}`, "buildx"];
  const config = join(daemon.host.stateDir, "buildkitd.toml");
  writeFileSync(config, "debug = true\n");
  const create = [
    "create",
    "--name=own",
    `--driver-opt=image=${tag},network=host`,
    `--config=${config}`,
  ];
  await runCommand("docker", [...buildx, ...create], options);
  await writeProject({ dockerfile: "FROM scratch" }, daemon.host.stateDir);
  const build = [
    "build",
    "--builder=own",
    "--load",
    "--tag=result:1",
    join(daemon.host.stateDir, "context"),
  ];
  await runCommand("docker", [...buildx, ...build], options);
  assert.match(await docker(daemon, "run", "--rm", "result:1"), /^loaded/);
  const files = ["/etc/buildkit/buildkitd.toml", "/calls"];
  const seen = await docker(daemon, "exec", "buildx_buildkit_own0", "cat", ...files);
  assert.match(seen, /debug = true.*debug workers.*dial-stdio/s);
  await runCommand("docker", [...buildx, "rm", "--force", "own"], options);
  console.log(
    "buildx has started its privileged container, copied files into it and loaded an image from it",
  );
} finally {
  server.close();
  await cluster.destroy();
}
