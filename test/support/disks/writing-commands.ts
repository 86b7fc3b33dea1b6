import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import {
  containerRequest,
  createService,
  untilTasks,
  waitTimeoutMs,
} from "../cluster/troubled-nodes.ts";
import { buildSmallImage, packTar } from "../images/test-image.ts";
import { until } from "../until.ts";
import type { CutBench } from "./cut-bench.ts";

/** One run of a command that writes. */
export interface Trial {
  run(): Promise<unknown>;
  /** Whether its whole effect is there. Throws if something is half written, or older data is lost. */
  holds(): Promise<boolean>;
  /** About how many writes the disk gets meanwhile. */
  readonly writes: number;
  readonly changesSwarm?: true;
}

/** `name` is new for each trial. */
type Prepare = (bench: CutBench, name: string) => Promise<Trial>;

/** Each kind of command that writes. The order decides which of them the first round cuts on which file system. */
export const writingCommands: Readonly<Record<string, Prepare>> = {
  async "container start"(bench) {
    await bench.daemon.api("POST", "/containers/old/stop");
    const startedAt = async () =>
      /"StartedAt":"[^"]+/.exec(await bench.text("/containers/old/json"))?.[0];
    const before = await startedAt();
    return {
      run: () => bench.post("/containers/old/start"),
      holds: async () => (await startedAt()) !== before,
      writes: 8,
    };
  },
  async "volume cp"(bench, name) {
    await volumeWith(bench, name, "before");
    bench.localFile(`${name}/folder/new`, contentOf(name));
    const source = dirname(bench.localFile(`${name}/file`, contentOf(name)));
    return {
      run: () => bench.skep(`volume cp ${source}/. ${name}:/`),
      holds: async () =>
        [
          isNew(bench.volumeFile(name, "file"), "before", name),
          isNew(bench.volumeFile(name, "folder/new"), undefined, name),
        ].every(Boolean),
      writes: 6,
      changesSwarm: true,
    };
  },
  async "container cp"(bench, name) {
    const archive = await packTar([{ name, content: contentOf(name) }]);
    return {
      run: async () =>
        assert.equal(
          (await bench.daemon.api("PUT", "/containers/old/archive?path=/tmp", archive)).status,
          200,
        ),
      holds: async () =>
        (await bench.text(`/containers/old/archive?path=/tmp/${name}`)).includes(contentOf(name)),
      writes: 3,
    };
  },
  "container create": async (bench, name) => ({
    run: () =>
      bench.post(`/containers/create?name=${name}`, containerRequest({ Binds: [`${name}:/etc`] })),
    holds: async () =>
      (await bench.has(`/containers/${name}/json`)) &&
      /^root:/.test(bench.volumeFile(name, "passwd") ?? ""),
    writes: 25,
  }),
  async "container rm"(bench, name) {
    await bench.post(`/containers/create?name=${name}`, containerRequest());
    return removal(bench, `/containers/${name}`, "/json");
  },
  "volume create": async (bench, Name) => creation(bench, "volumes", { Name }),
  async "volume rm"(bench, Name) {
    await bench.post("/volumes/create", { Name });
    return removal(bench, `/volumes/${Name}`);
  },
  async "network create"(bench, Name) {
    await bench.post("/networks/prune");
    return creation(bench, "networks", { Name });
  },
  async "network rm"(bench, Name) {
    await bench.post("/networks/create", { Name });
    return removal(bench, `/networks/${Name}`);
  },
  "secret create": async (bench, Name) => ({
    ...creation(bench, "secrets", { Name, Data: btoa(Name) }),
    writes: 1,
  }),
  "image load": async (bench, name) =>
    newImage(bench, name, "/images/load", await buildSmallImage(`${name}:1`, contentOf(name))),
  async "image build"(bench, name) {
    // The step trusts what it finds in its cache, as package managers do.
    const step = `[ -e /c/${name} ] || cp /in /c/${name}; busybox cmp /in /c/${name}`;
    const content = `FROM skep-test:latest\nCOPY in /in\nRUN --mount=type=cache,target=/c ${step}\n`;
    const context = await packTar([
      { name: "Dockerfile", content },
      { name: "in", content: contentOf(name) },
    ]);
    return { ...newImage(bench, name, `/build?t=${name}:1&networkmode=none`, context), writes: 50 };
  },
  async "image commit"(bench, name) {
    await bench.daemon.api(
      "PUT",
      "/containers/old/archive?path=/",
      await packTar([{ name: "in", content: contentOf(name) }]),
    );
    return newImage(bench, name, `/commit?container=old&repo=${name}&tag=1`, {});
  },
  async "image rm"(bench, name) {
    await bench.post("/images/load", await buildSmallImage(`${name}:1`, name));
    return removal(bench, `/images/${name}:1`, "/get");
  },
  async deploy(bench, name) {
    bench.localFile(`${name}/data/file`, contentOf(name));
    const app = {
      image: "skep-test:latest",
      command: ["sleep", "600"],
      stop_signal: "SIGKILL",
      network_mode: "none",
      volumes: ["./data:/data"],
      deploy: { restart_policy: { delay: "100ms" }, update_config: { monitor: "1s" } },
    };
    const file = bench.localFile(
      `${name}/compose.yaml`,
      JSON.stringify({ services: { app }, "x-skep-mounts": { "./data": "volume-with-files" } }),
    );
    return {
      run: () => bench.skep(`deploy -f ${file}`),
      async holds() {
        if (!(await bench.has(`/services/${name}_app`))) return false;
        const id = await until(
          "the project's container",
          waitTimeoutMs,
          async () =>
            /"Id":"(\w+)/.exec(
              await bench.text(`/containers/json?filters={"name":["${name}_app"]}`),
            )?.[1],
        );
        return (await bench.text(`/containers/${id}/archive?path=/data/file`)).includes(
          contentOf(name),
        );
      },
      writes: 80,
      changesSwarm: true,
    };
  },
  async "volume move"(bench, name) {
    await volumeWith(bench, name, contentOf(name));
    await bench.join(bench.peer);
    const move = (node: string) => bench.skep(`volume move ${name} ${node}`);
    await move("h2");
    return {
      run: () => move("h1"),
      async holds() {
        if (isNew(bench.volumeFile(name, "file"), undefined, name)) return true;
        const source = join(bench.peer.host.stateDir, "d/volumes", name, "_data/file");
        // The source may just have been set aside for a copy that is about to take its place.
        await until(
          "one whole copy",
          waitTimeoutMs,
          async () =>
            (bench.volumeFile(name, "file") ?? (await readFile(source, "utf8").catch(() => ""))) ===
            contentOf(name),
        );
        return false;
      },
      writes: 80,
      changesSwarm: true,
    };
  },
  async "volume backup"(bench, name) {
    await volumeWithRepository(bench, name);
    return {
      run: () => bench.skep(`volume backup ${name}`),
      holds: async () =>
        isNew(
          await bench.skep(`volume fetch ${name} file -`).catch(() => undefined),
          undefined,
          name,
        ),
      writes: 60,
      changesSwarm: true,
    };
  },
  async "volume restore"(bench, name) {
    await volumeWithRepository(bench, name);
    await bench.skep(`volume backup ${name}`);
    writeFileSync(bench.disk.path(`volumes/${name}/_data/file`), "before");
    return {
      run: () => bench.skep(`volume restore ${name}`),
      holds: async () =>
        isNew(
          await until("the volume", waitTimeoutMs, () => bench.volumeFile(name, "file")),
          "before",
          name,
        ),
      writes: 80,
      changesSwarm: true,
    };
  },
  async "swarm init"(bench) {
    await bench.leave();
    return { run: () => bench.init(), holds: () => bench.isMember(), writes: 60 };
  },
  async "swarm join"(bench) {
    await bench.leave();
    await bench.init(bench.peer);
    return {
      run: () => bench.join(bench.daemon),
      holds: () => bench.isMember(),
      writes: 30,
      changesSwarm: true,
    };
  },
  "swarm leave": async (bench) => ({
    run: () => bench.leave(),
    holds: async () => !(await bench.isMember()),
    writes: 6,
    changesSwarm: true,
  }),
};

function contentOf(name: string): string {
  return `${name} `.repeat(5000);
}

function isNew(found: string | undefined, before: string | undefined, name: string): boolean {
  assert.ok(
    found === before || found === contentOf(name),
    `a file has ${found?.length} bytes, and is neither old nor new`,
  );
  return found !== before;
}

function creation(bench: CutBench, kind: string, spec: { Name: string; Data?: string }): Trial {
  return {
    run: () => bench.post(`/${kind}/create`, spec),
    holds: () => bench.has(`/${kind}/${spec.Name}`),
    writes: 4,
  };
}

function removal(bench: CutBench, path: string, read = ""): Trial {
  return {
    run: () => bench.delete(path),
    holds: async () => !(await bench.has(path + read)),
    writes: 3,
  };
}

// Saving an image reads all of its files, and compares their digests.
function newImage(bench: CutBench, name: string, path: string, body: unknown): Trial {
  return {
    run: () => bench.post(path, body),
    holds: () => bench.has(`/images/${name}:1/get`),
    writes: 20,
  };
}

async function volumeWith(bench: CutBench, name: string, content: string): Promise<void> {
  await bench.post("/volumes/create", { Name: name });
  writeFileSync(bench.disk.path(`volumes/${name}/_data/file`), content);
  await createService(bench.daemon, name, {
    mounts: [{ Type: "volume", Source: name, Target: "/v" }],
  });
  await untilTasks(bench.daemon, name, 1);
}

// The repository loses its power too.
async function volumeWithRepository(bench: CutBench, name: string): Promise<void> {
  await volumeWith(bench, name, contentOf(name));
  await bench.post("/secrets/create", { Name: name, Data: btoa("a password for a test") });
  await bench.skep(`swarm repository set ${bench.disk.folder}/${name} --password-secret ${name}`);
}
