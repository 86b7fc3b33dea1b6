import assert from "node:assert/strict";
import type { Machine } from "../support/machines/machine.ts";
import { awaitDaemon } from "../support/machines/stock-machines.ts";
import { beginEarly, dockerCli } from "./hosts.ts";

/** Checks what depends on cgroup v2 and on AppArmor, while earlier checks use the other machine. */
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
    assert.match(await output(), /\)\n1000\n67108864\n.*\n0\n-999\n\d+\n\d+\n$/);
  });
}

/** Needs the container "one". The files of cgroup v2 have other values for "no limit" than those of v1. */
export function checkLiftedLimits(machine: () => Machine): void {
  const update = (limits: object) =>
    machine().run(`set -e
      curl -sS --fail-with-body --unix-socket /var/run/skep.sock --json '${JSON.stringify(limits)}' \\
        http://skep/containers/one/update >&2
      cd /sys/fs/cgroup/skep/$(${dockerCli} inspect -f '{{.Id}}' one)
      cat pids.max memory.low cpu.weight`);

  it("sets limits of a running container, and lifts them again", async () => {
    const limited = await update({ PidsLimit: 100, MemoryReservation: 2 ** 24, CpuShares: 2 });
    assert.equal(limited, "100\n16777216\n1\n");
    const lifted = await update({ PidsLimit: 0, MemoryReservation: -1, CpuShares: -1 });
    assert.match(lifted, /^(?!100\n)\w+\n0\n100\n$/);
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
