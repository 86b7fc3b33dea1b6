import assert from "node:assert/strict";
import { awaitDaemon } from "../support/installed-machines.ts";
import type { Machine } from "../support/machine.ts";
import { beginEarly, dockerCli } from "./hosts.ts";

/** Checks what depends on cgroup v2 and on the release's own buildah, while earlier checks use the other machine. */
export function checkEngine(machine: () => Machine): void {
  const options = "-m 64m --ulimit memlock=-1 --security-opt apparmor=app";
  const show =
    "cd /sys/fs/cgroup; ulimit -l; cat /note memory.swap.max /proc/self/attr/current /proc/self/oom_score_adj";
  const output = beginEarly(
    machine,
    `set -e
    mkdir /tmp/app && cd /tmp/app
    printf '%s\\n' 'FROM nginx:1.27' 'RUN cat /proc/self/attr/current /proc/self/oom_score_adj >/note' >Dockerfile
    skep build -t app:1 . >&2
    echo 'profile app flags=(attach_disconnected) { file, capability, signal, unix, }' | apparmor_parser -r
    ${dockerCli} run --rm --network none ${options} app:1 sh -c '${show}'
    cat /proc/$(systemctl show --property MainPID --value skepd)/oom_score_adj
    cat /sys/fs/cgroup/skep/memory.max /sys/fs/cgroup/skep/pids.max`,
  );

  it("builds an image on the other host, and runs it with limits and an AppArmor profile", async () => {
    assert.match(
      await output(),
      /^unlimited\nskep-default \(enforce\)\n.*\n67108864\napp \(enforce\)\n/,
    );
  });

  it("protects only the daemon from the OOM killer, and limits all containers together", async () => {
    assert.match(await output(), /\)\n0\n67108864\n.*\n0\n-999\n\d+\n\d+\n$/);
  });
}

/** Leaves the daemon with `userns-remap`, so this must be the machine's last check. */
export function checkUserRemap(machine: () => Machine): void {
  const output = beginEarly(
    machine,
    `set -e
    echo '{"userns-remap": "default"}' >/etc/skep/daemon.json
    systemctl restart skepd
    ${awaitDaemon} >&2
    ${dockerCli} run --rm nginx:1.27 sh -c 'touch /written && cat /proc/1/uid_map'`,
  );

  it("maps the root of a container on the other host to an unprivileged user", async () => {
    assert.match(await output(), /^ *0 +[1-9]\d+ +65536\n$/);
  });
}
