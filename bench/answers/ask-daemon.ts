import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestDaemon } from "../../test/support/cluster/test-daemon.ts";
import { buildTestImage } from "../../test/support/images/test-image.ts";
import { dockerRunner, wordsOf } from "../../test/support/programs/command-steps.ts";
import { until } from "../../test/support/until.ts";
import type { Answers } from "./compare-fields.ts";

/** What a container sees of itself. */
const probes = {
  version: "cat /version",
  command: "tr '\\0' ' ' < /proc/1/cmdline",
  variables: "tr '\\0' '\\n' < /proc/1/environ | busybox sort",
  user: "grep -E '^(Uid|Gid|Groups|Umask)' /proc/1/status",
  rights: "grep -E '^(Cap|NoNewPrivs|Seccomp:)' /proc/1/status",
  folder: "readlink /proc/1/cwd",
  hostname: "hostname",
  hosts: "grep partner /etc/hosts",
  search: "grep search /etc/resolv.conf",
  files: "grep 'open files' /proc/1/limits",
  sysctl: "cat /proc/sys/net/core/somaxconn",
  limits:
    "cd /sys/fs/cgroup; cat memory.max cpu.max pids.max memory/memory.limit_in_bytes cpu/cpu.cfs_quota_us pids/pids.max",
  mounts: `awk '$2 ~ "^/(data|scratch|dev/shm)?$" { print $2, $3, substr($4, 1, 2) }' /proc/mounts | busybox sort`,
  secrets: "stat -c '%n %a %u %g' /run/secrets/* /site; cat /run/secrets/* /site",
  masks: `awk '$2 ~ "^/proc/" { print $2, substr($4, 1, 2) }' /proc/mounts | busybox sort`,
  devices: "ls /dev",
};

const commonFlags = `-e MODE=on -u web -w /tmp --hostname box --read-only --cap-add NET_ADMIN --cap-drop CHOWN
  --sysctl net.core.somaxconn=777 --ulimit nofile=900:1000 --dns-search shop.test --stop-signal SIGINT
  --mount source=data,target=/data --mount type=tmpfs,target=/scratch`;
const runFlags = `${commonFlags} -l tier=front --group-add 3000 --add-host partner:127.0.0.9 -p 0.0.0.0:8081:80
  --memory 64m --cpus 0.2 --pids-limit 50 --restart on-failure:2 --network local --network-alias till`;
// A virtual IP would need IPVS with Docker.
const serviceFlags = `${commonFlags} -l team=a --container-label tier=front --group 3000 --host partner:127.0.0.9
  --limit-memory 64m --limit-cpu 0.5 --limit-pids 50 --reserve-memory 8m --secret key --config site
  --endpoint-mode dnsrr --network wide -p mode=host,published=8082,target=80 --stop-grace-period 4s`;

const eventFilters = [
  "image=probe",
  "image=probe:1",
  "image=prob",
  "container=pla",
  "container=plain --filter image=nosuch",
  "container=plain --filter volume=data",
  "volume=da --filter event=create",
  "type=secret",
  "label=com.docker.swarm.service.name=shop",
];

/** The archives of the images probe:1 and probe:2. */
export async function probeImages(): Promise<Buffer[]> {
  const image = (version: string) =>
    buildTestImage({
      tag: `probe:${version}`,
      cmd: ["sh", "-c", "trap exit INT TERM; sleep 9999 & wait"],
      env: ["PATH=/bin", `VERSION=${version}`],
      labels: { version, tier: "image" },
      exposedPorts: ["80/tcp", "90/udp"],
      files: { version },
    });
  return await Promise.all(["1", "2"].map(image));
}

/** Makes an object of each kind on a new daemon, and notes how the API describes them and what runs in them. */
export class Questions {
  readonly #daemon: TestDaemon;
  readonly #answers: Answers = {};

  constructor(daemon: TestDaemon) {
    this.#daemon = daemon;
  }

  async ask(images: readonly Buffer[]): Promise<Answers> {
    for (const image of images) await this.#daemon.api("POST", "/images/load", image);
    await this.#note("image", "/images/probe:1/json");
    await this.#container();
    await this.#swarm();
    await this.#service();
    await this.#events();
    await this.#changes();
    await this.#rotation();
    await this.#builds();
    await this.#forcedCluster();
    return this.#answers;
  }

  async #container(): Promise<void> {
    await this.#docker("network create --label a=b --subnet 172.29.0.0/24 local");
    await this.#docker("volume create --label a=b data");
    await this.#docker(`run -d --name plain ${runFlags} probe:1`);
    await this.#describe("container", "plain");
    await this.#note("bridge", "/networks/local");
    await this.#note("volume", "/volumes/data");
    await this.#try("exec plain timeout 2 sh -c 'while :; do :; done'");
    await this.#note("stats", "/containers/plain/stats?stream=0");
    await this.#docker("stop plain");
    await this.#note("stopped container", "/containers/plain/json");
    await this.#docker("rm plain");
  }

  async #swarm(): Promise<void> {
    await this.#docker(`swarm init --advertise-addr ${this.#daemon.host.ip}`);
    await this.#docker("network create -d overlay --label a=b wide");
    await this.#docker("secret create --label a=b key -", "hidden");
    await this.#docker("config create --label a=b site -", "shown");
    await this.#note("swarm", "/swarm");
    await this.#note("nodes", "/nodes");
    await this.#note("overlay", "/networks/wide");
    await this.#note("secret", "/secrets/key");
    await this.#note("config", "/configs/site");
  }

  async #service(): Promise<void> {
    await this.#docker("tag probe:1 probe:live");
    await this.#docker(
      `service create -d --no-resolve-image --name shop ${serviceFlags} probe:live`,
    );
    const first = await this.#containerOf("shop");
    await this.#note("service", "/services/shop");
    await this.#note("service with defaults", "/services/shop?insertDefaults=1");
    await this.#note("tasks", "/tasks");
    await this.#docker("tag probe:2 probe:live");
    await this.#describe("task container", first);
    this.#answers["removal of a running image"] = (await this.#try("rmi probe:1")).exitCode;
    await this.#docker("service update -d --no-resolve-image --force shop");
    const second = await this.#containerOf("shop", first);
    this.#answers["version after --force"] = await this.#docker(`exec ${second} cat /version`);
  }

  async #events(): Promise<void> {
    const until = Date.now() / 1000;
    const events = async (filter: string) => {
      const text = await this.#docker(
        `events --since 1h --until ${until} --format '{{json .}}' --filter ${filter}`,
      );
      const lines = text.split("\n").filter((line) => line !== "");
      return lines.map((line) => JSON.parse(line) as { Type: string; Action: string });
    };
    for (const filter of eventFilters) {
      const names = (await events(filter)).map(({ Type, Action }) => `${Type} ${Action}`);
      const wanted = names.filter((name) => !name.includes("exec_"));
      this.#answers[`events with ${filter}`] = [...new Set(wanted)]
        .sort((a, b) => a.localeCompare(b))
        .join(", ");
    }
    for (const action of ["kill", "die", "stop"])
      this.#answers[`${action} events`] = await events(`event=${action}`);
  }

  async #changes(): Promise<void> {
    const flags = "--name any -p mode=host,target=80 --update-order start-first";
    await this.#docker(`service create -d --no-resolve-image ${flags} probe:2`);
    const first = await this.#containerOf("any");
    const { Spec, Version } = JSON.parse(await this.#docker("service inspect -f '{{json .}}' any"));
    // Ansible sends the digits of the time.
    Spec.TaskTemplate.ForceUpdate = 17_987_280_481_234_568;
    const path = `/services/any/update?version=${Version.Index}`;
    const { status } = await this.#daemon.api("POST", path, Spec);
    this.#answers["a large ForceUpdate"] = status;
    const next = await this.#containerOf("any", first).catch(() => undefined);
    const ports = next && (await this.#docker(`port ${next}`));
    this.#answers["a free host port after an update"] = /80\/tcp -> 0.0.0.0:\d+/.test(ports ?? "");
  }

  // The update cannot complete, because no node fits.
  async #rotation(): Promise<void> {
    const flags = "--config-rm site --constraint-add node.labels.no==such";
    await this.#docker(`service update -d --no-resolve-image ${flags} shop`);
    const { exitCode } = await this.#try("config rm site");
    this.#answers["config rm during an update"] =
      `${exitCode} ${await this.#docker("config ls -q")}`;
  }

  async #forcedCluster(): Promise<void> {
    const { ip } = this.#daemon.host;
    await this.#docker(`swarm init --force-new-cluster --autolock --advertise-addr ${ip}`);
    const { stdout } = await this.#try("swarm unlock-key -q");
    this.#answers["autolock of a forced cluster"] = stdout.startsWith("SWMKEY-");
  }

  async #builds(): Promise<void> {
    const { stateDir } = this.#daemon.host;
    const dockerfile = (text: string) =>
      `FROM probe:2\nCOPY . /app\nRUN echo ${text} > /app/from\n`;
    mkdirSync(join(stateDir, "context"));
    writeFileSync(join(stateDir, "context/dockerfile"), dockerfile("inside"));
    writeFileSync(join(stateDir, "Outside"), dockerfile("outside"));
    for (const flags of ["-q", "-qf Outside", "-qf -"]) {
      const built = await this.#try(`build ${flags} context`, dockerfile("input"));
      this.#answers[`build ${flags}`] =
        built.exitCode ||
        (await this.#docker(`run --rm ${built.stdout} sh -c 'ls -A /app; cat /app/from'`));
    }
  }

  async #describe(name: string, container: string): Promise<void> {
    await this.#note(name, `/containers/${container}/json`);
    await this.#note(`listed ${name}`, "/containers/json");
    for (const [probe, script] of Object.entries(probes)) {
      const { stdout } = await this.#daemon.docker("exec", container, "sh", "-c", script);
      this.#answers[`inside ${name}.${probe}`] = stdout;
    }
  }

  /** The container of a service's running task, other than `former`. */
  async #containerOf(service: string, former = ""): Promise<string> {
    let id = "";
    await until(`a new task of ${service}`, 60_000, async () => {
      const tasks = await this.#docker(`service ps -q -f desired-state=running ${service}`);
      const format = "{{.Status.State}} {{.Status.ContainerStatus.ContainerID}}";
      const { stdout } = await this.#try(`inspect --type task -f '${format}' ${tasks}`);
      id = /^running (\w+)\n$/.exec(stdout)?.[1] ?? former;
      return id !== former;
    });
    return id;
  }

  async #note(name: string, path: string): Promise<void> {
    const { status, body } = await this.#daemon.api("GET", `/v1.41${path}`);
    if (status !== 200) throw new Error(`${this.#daemon.kind} answers ${path} with ${status}`);
    const text = JSON.stringify(body).replaceAll(this.#daemon.host.stateDir, "");
    this.#answers[name] = JSON.parse(text);
  }

  async #docker(line: string, input?: string): Promise<string> {
    const { exitCode, stdout, stderr } = await this.#try(line, input);
    if (exitCode !== 0) throw new Error(`${this.#daemon.kind} fails at "${line}": ${stderr}`);
    return stdout.trim();
  }

  #try(line: string, input?: string) {
    const { socket, host } = this.#daemon;
    const config = join(host.stateDir, "docker-config");
    return dockerRunner(socket, config, host.stateDir)(wordsOf(line), input);
  }
}
