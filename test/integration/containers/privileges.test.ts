import assert from "node:assert/strict";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { must } from "../../../src/base/assert.ts";
import {
  docker,
  serviceOf,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { ContainerClient } from "../../support/networks/container-client.ts";
import { until } from "../../support/until.ts";

const noMkdir = {
  defaultAction: "SCMP_ACT_ALLOW",
  syscalls: [{ names: ["mkdir", "mkdirat"], action: "SCMP_ACT_ERRNO" }],
};

const stack = `services:
  hard:
    <<: &base { image: skep-test, command: [sleep, "600"], stop_grace_period: 0s }
    shm_size: 3m
    security_opt: ["no-new-privileges:true", "seccomp:./no-mkdir.json"]
  wide:
    <<: *base
    privileged: true
    devices: ["/dev/zero:/dev/blank"]
`;

const moreServices = `  mapped:
    <<: *base
    pid: host
    command: [sh, -c, "sleep 601 & wait"]
    devices: [{ source: /dev/zero, target: /dev/blank, permissions: r }]
    gpus: [{ driver: nvidia, count: 1, capabilities: [gpu] }]
  chosen:
    <<: *base
    gpus: [{ device_ids: ["1"] }]
  counted:
    <<: *base
    deploy: { resources: { reservations: { devices: [{ count: 2 }] } } }
  reserving:
    <<: *base
    deploy:
      replicas: 2
      resources:
        reservations:
          devices: [{ driver: cdi, device_ids: [example.com/gpu=1], capabilities: [gpu] }]
`;

// There is no GPU, so the CDI file names ordinary devices.
const cdiFile = (folder: string) => `cdiVersion: 0.7.0
kind: example.com/gpu
containerEdits:
  env: [VENDOR=example]
  additionalGids: [44]
  mounts: [{ hostPath: ${folder}/library, containerPath: /usr/lib/libgpu.so, options: [ro, bind] }]
  hooks: [{ hookName: createContainer, path: /bin/touch, args: [touch, ${folder}/hooked] }]
devices:
  - { name: "0", containerEdits: { deviceNodes: [{ path: /dev/gpu0, hostPath: /dev/zero }] } }
  - { name: "1", containerEdits: { deviceNodes: [{ path: /dev/gpu1, type: c, major: 1, minor: 5 }] } }
`;

describe("devices and privileges of services", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let manager: TestDaemon;
  let worker: TestDaemon;
  let folder: string;

  const write = (name: string, text: string) => writeFileSync(join(folder, name), text);
  const deploy = async () => {
    const result = await manager.skep("stack", "deploy", "-d", "-c", `${folder}/s.yml`, "s");
    assert.equal(result.exitCode, 0, result.stderr);
    return result.stderr;
  };
  // Runs a script in a task of the service's present spec.
  const inTask = async (service: string, script: string, replicas = 1) => {
    const spec = (await serviceOf(manager, service)).Spec.TaskTemplate.ContainerSpec;
    const task = await until(`the tasks of ${service}`, 30_000, async () => {
      const tasks = await cluster.converged(service, replicas);
      return tasks.find(({ Spec }) => isDeepStrictEqual(Spec.ContainerSpec, spec));
    });
    const containers = await cluster.containersOf(service);
    const { daemon, id } = must(
      containers.find(({ taskId }) => taskId === task.ID),
      "a container",
    );
    return await new ContainerClient(daemon).sh(id, script);
  };
  const hardening = "grep NoNew /proc/self/status; mkdir /tmp/x; df -k /dev/shm | tail -n 1";
  const hardened = /NoNewPrivs:\t1\n.*not permitted\nshm +3072 /;
  const mounting = "mount -t tmpfs x /tmp 2>/dev/null && echo mounted; ls /dev/blank";

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [{}] });
    manager = cluster.first;
    worker = must(cluster.workers[0], "a worker");
    folder = join(worker.host.stateDir, "files");
    mkdirSync(join(folder, "cdi"), { recursive: true });
    write("no-mkdir.json", JSON.stringify(noMkdir));
    write("library", "the driver\n");
    write("cdi/example.yaml", cdiFile(folder));
  });

  after(async () => {
    await cluster?.destroy();
  });

  // Effect of compose: services.NAME.shm_size, services.NAME.security_opt
  // Effect of service: Privileges.NoNewPrivileges, Seccomp.Mode, Seccomp.Profile
  it("hardens a stack, and runs it without what no node allows", async () => {
    write("s.yml", stack);
    const warnings = await deploy();
    assert.match(warnings, /s_wide: privileged is ignored: .* --allow-privileged on \S+, \S+/);
    assert.match(warnings, /s_wide: devices is ignored: .* --allow-devices on /);
    assert.match(await inTask("s_hard", hardening), hardened);
    assert.match(await inTask("s_wide", mounting), /^ls: .*No such file/);
  });

  it("lets a task wait for a node that allows it, and says so", async () => {
    const flags = "-d --no-resolve-image --name lacking --device /dev/no-such-device";
    const { stderr } = await manager.skep("service", "create", ...flags.split(" "), "skep-test");
    assert.match(stderr, /tasks of service lacking wait for a node: .* --allow-devices/);
  });

  // Effect of compose: services.NAME.privileged, services.NAME.devices, services.NAME.pid
  // Effect of compose: gpus[].driver, gpus[].count, gpus[].device_ids, gpus[].capabilities
  // Effect of compose: devices[].driver, devices[].count, devices[].device_ids, devices[].capabilities
  // Effect of dockerd: allow-privileged, allow-devices, cdi-spec-dir
  it("applies them on the node that allows them and has the devices", async () => {
    await worker.stop();
    const switches = `--allow-privileged --allow-devices --cdi-spec-dir ${folder}/cdi`;
    await worker.start(["sh", "-c", `exec "$0" "$@" ${switches}`]);
    await until("the scheduler's reason", 30_000, async () => {
      const reason = (await tasksOf(manager, "lacking"))[0]?.Status.Err ?? "";
      return /allow-devices on 1 node; the device \/dev\/no-such-device is missing on 1/.test(
        reason,
      );
    });
    write("s.yml", stack + moreServices);
    assert.doesNotMatch(await deploy(), /is ignored/);
    assert.equal(await inTask("s_wide", mounting), "mounted\n/dev/blank");
    const script = `head -c 1 /dev/blank | wc -c; head -c 2 /dev/gpu0 | wc -c; ls /dev/gpu*
      echo $VENDOR; id -G; cat /usr/lib/libgpu.so; test -d /proc/${worker.pid} && echo host`;
    assert.equal(
      await inTask("s_mapped", script),
      "1\n2\n/dev/gpu0\nexample\n0 44\nthe driver\nhost",
    );
    assert.ok(existsSync(join(folder, "hooked")));
    assert.equal(await inTask("s_chosen", "echo /dev/gpu*"), "/dev/gpu1");
    assert.equal(await inTask("s_counted", "echo /dev/gpu*"), "/dev/gpu0 /dev/gpu1");
    assert.equal(await inTask("s_reserving", "head -c 3 /dev/gpu1 | wc -c", 2), "3");
    assert.equal((await cluster.containersOf("s_reserving", [worker])).length, 2);
  });

  it("ends all processes of a task in the host's PID namespace", async () => {
    const { id, pid } = must((await cluster.containersOf("s_mapped"))[0], "a container");
    const child = Number(readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8"));
    assert.ok(child > 0);
    await new ContainerClient(worker).post(id, "kill");
    await until("the end of the child", 10_000, () => !existsSync(`/proc/${child}/root`));
  });

  it("keeps them through updates by Docker's CLI, also of an API without the fields", async () => {
    await docker(manager, "service", "update", "-d", "--env-add", "A=1", "s_wide");
    assert.equal(await inTask("s_wide", mounting), "mounted\n/dev/blank");
    const { ID, Version, Spec } = await serviceOf(manager, "s_hard");
    Object.assign(Spec.TaskTemplate.ContainerSpec ?? {}, { Env: ["A=1"], Privileges: {} });
    await manager.api("POST", `/v1.41/services/${ID}/update?version=${Version.Index}`, Spec);
    assert.match(await inTask("s_hard", `test $A = 1 && { ${hardening}; }`), hardened);
  });

  it("takes them away by flags, and warns if docker stack deploy does", async () => {
    const flags = "-d --security-opt-rm seccomp --shm-size 0 s_hard";
    await skep(manager, "service", "update", ...flags.split(" "));
    assert.match(await inTask("s_hard", hardening), /NoNewPrivs:\t1\nshm +65536 /);
    write(
      "docker.yml",
      'version: "3.8"\nservices: { wide: { image: skep-test, privileged: true } }',
    );
    const args = ["--resolve-image", "never", "-c", `${folder}/docker.yml`, "s"];
    const { stdout, stderr } = await manager.docker("stack", "deploy", ...args);
    assert.match(stdout + stderr, /takes privileged, devices away from service s_wide/);
    write("docker.yml", 'version: "3.8"\nservices: { hard: { image: skep-test } }');
    const refused = await manager.docker("stack", "deploy", ...args);
    assert.match(refused.stderr, /takes the security option no-new-privileges away/);
    write("a.yml", "services: { a: { image: skep-test, security_opt: [apparmor=absent] } }");
    const unconfined = await manager.skep("stack", "deploy", "-c", `${folder}/a.yml`, "a");
    assert.match(unconfined.stderr, /cannot get its security option apparmor/);
  });

  // Effect of container: DeviceRequests[].Driver, DeviceRequests[].Count, DeviceRequests[].DeviceIDs, DeviceRequests[].Capabilities
  it("gives standalone containers the devices of CDI files", async () => {
    const client = new ContainerClient(worker);
    await client.run("all", { DeviceRequests: [{ Count: -1, Capabilities: [["gpu"]] }] });
    assert.equal(await client.sh("all", "echo /dev/gpu*"), "/dev/gpu0 /dev/gpu1");
    const named = (name: string) => ({ DeviceRequests: [{ Driver: "cdi", DeviceIDs: [name] }] });
    await client.run("one", named("example.com/gpu=1"));
    assert.equal(await client.sh("one", "echo /dev/gpu*"), "/dev/gpu1");
    await assert.rejects(client.run("none", named("example.com/gpu=2")), /no CDI file in .*gpu=2/);
  });
});
