import assert from "node:assert/strict";
import { beginEarly, dockerCli, type Hosts } from "./hosts.ts";

const label = "cat /proc/self/attr/current";
const run = `${dockerCli} run --network none`;
const tryMount = `sh -c '${label}; mount -t tmpfs x /tmp 2>/dev/null && echo mounted || echo refused'`;

const script = `set -e
    # This profile of the host would attach to the container's programs, and let them open no file.
    echo 'profile attached /{usr/,}bin/busybox { }' | apparmor_parser -r
    ${run} -d --name armored --security-opt no-new-privileges nginx:1.27 >/dev/null
    ${dockerCli} exec armored sh -c '${label}; sleep 60 & kill $! && echo signalled'
    echo 'profile attached { }' | apparmor_parser -R
    echo 'profile skep-default { }' | apparmor_parser -R
    ${run} --rm --cap-add SYS_ADMIN --security-opt apparmor=skep-default nginx:1.27 ${tryMount}
    ${run} --rm --cap-add SYS_ADMIN nginx:1.27 ${tryMount}
    api='curl -s --unix-socket /var/run/skep.sock http://skep'
    $api/containers/armored/json | grep -o '"AppArmorProfile":"[^"]*"'
    $api/info | grep -o name=apparmor
    $api/containers/armored?force=1 -X DELETE`;

/** Checks the default profile with each release's own kernel, parser and runc. Needs a cluster. */
export function checkApparmor(hosts: () => Hosts): void {
  for (const release of ["debian12", "debian13"] as const) {
    const output = beginEarly(() => hosts()[release], script);

    it(`confines containers on ${release} unless they may mount, and loads a removed profile again`, async () => {
      const lines = (await output()).trim().split("\n");
      assert.deepEqual(lines.slice(0, 2), ["skep-default (enforce)", "signalled"]);
      assert.deepEqual(lines.slice(2, 4), ["skep-default (enforce)", "refused"]);
      // Where runc has a profile of its own, which restricts nothing, an unconfined container inherits it.
      assert.match(lines.slice(4, 6).join(), /unconfined\)?,mounted$/);
      assert.deepEqual(lines.slice(6), ['"AppArmorProfile":"skep-default"', "name=apparmor"]);
    });
  }

  // Effect of service: Privileges.AppArmor.Mode
  it("confines tasks that may mount if they ask for it", async () => {
    const job = "--name armored --mode global-job --restart-condition none --no-resolve-image -q";
    const options = "--cap-add SYS_ADMIN --security-opt apparmor=default --network host";
    const logs = await hosts().debian12.run(`set -e
      skep service create ${job} ${options} nginx:1.27 ${tryMount} >&2
      skep service logs --raw armored`);
    assert.deepEqual(logs.match(/skep-default \(enforce\)|refused|mounted/g)?.sort(), [
      ...["refused", "refused"],
      ...["skep-default (enforce)", "skep-default (enforce)"],
    ]);
  });

  it("confines the command of service run, and gives it a secret as a variable", async () => {
    const runOn = (host: string) => `(
      skep service create -d --no-resolve-image --name once-${host} --replicas 0 --network host \\
        --constraint node.hostname==${host} --secret source=word,env=WORD nginx:1.27 >&2
      skep service run --no-interactive --entrypoint sh once-${host} -c 'echo $WORD $(${label})') &`;
    const output = await hosts().debian12.run(`printf hello | skep secret create word - >&2
      ${runOn("host1")} ${runOn("host2")} wait`);
    assert.equal(output, "hello skep-default (enforce)\n".repeat(2));
  });

  it("confines the tools of service debug, removes their cgroup, and searches logs", async () => {
    const { debian12, debian13 } = hosts();
    // Both hosts have this image, unlike the default one.
    const debugOn = (host: string) => `(
      skep service create -q --no-resolve-image --name seen-${host} --network host --stop-signal KILL \\
        --constraint node.hostname==${host} --entrypoint sh nginx:1.27 \\
        -c 'echo hello >/mark; seq 20; exec /bin/sleep 900' >&2
      skep service debug --no-interactive --image nginx:1.27 seen-${host} \\
        sh -c 'echo $(cat /task/mark) $(${label})' 2>&1) &`;
    const output = await debian12.run(
      `${debugOn("host1")} ${debugOn("host2")} wait
      skep service logs --raw --grep 17 seen-host2 2>&1
      skep service rm seen-host1 seen-host2 >&2`,
      280_000,
    );
    assert.equal(output, `${"hello skep-default (enforce)\n".repeat(2)}17\n`);
    // find fails if the cgroup of a task goes meanwhile.
    const leftovers = "find /sys/fs/cgroup -type d -name 'debug-*' 2>/dev/null || true";
    for (const machine of [debian12, debian13]) assert.equal(await machine.run(leftovers), "");
  });
}
