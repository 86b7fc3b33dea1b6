import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { RemoteLaptop } from "./remote-laptop.ts";
import type { TestCluster } from "./test-cluster.ts";

/** The round trips in sequence that a command may take while a login is open. The deploy changes nothing. */
export const roundTripsMax = { "skep status": 3, "skep deploy": 10 } as const;

// Like the shop, it has three builds and a job. It also has an image that is not built, and a mounted file.
const compose = `name: far
x-server: &server { command: sleep 1000, stop_signal: SIGKILL, deploy: { update_config: { monitor: 1ms } } }
services:
  web: { <<: *server, build: web, volumes: ["./web/text:/mounted:ro"] }
  db: { <<: *server, build: db, volumes: ["data:/data"] }
  cache: { <<: *server, image: skep-test }
  migrate: { build: job, command: "true", deploy: { mode: replicated-job, restart_policy: { max_attempts: 2 } } }
volumes: { data: {} }`;

/** A project on a laptop whose ssh goes through a link that counts round trips, or delays them. */
export class FarProject {
  readonly #laptop: RemoteLaptop;

  private constructor(laptop: RemoteLaptop) {
    this.#laptop = laptop;
  }

  /** The cluster needs the test image. */
  static async create({ network, first }: TestCluster): Promise<FarProject> {
    const laptop = new RemoteLaptop(await network.addHost(), ["ProxyCommand=$HOME/link-$LINK"]);
    await laptop.getAccess(first);
    const main = fileURLToPath(new URL("far-link-main.js", import.meta.url));
    const start = `#!/bin/sh\nexec node ${main} ${first.host.ip} ${laptop.path("link.log")}`;
    const modes = {
      near: "delay 0",
      far: "delay 100",
      counting: `count ${first.host.name} ${laptop.host.name}`,
    };
    for (const [name, mode] of Object.entries(modes))
      writeFileSync(laptop.path(`link-${name}`), `${start} ${mode}\n`, { mode: 0o755 });
    for (const name of ["web", "db", "job"]) {
      mkdirSync(laptop.path(`far/${name}`), { recursive: true });
      writeFileSync(laptop.path(`far/${name}/Dockerfile`), "FROM skep-test\nCOPY text /\n");
      writeFileSync(laptop.path(`far/${name}/text`), name);
    }
    writeFileSync(laptop.path("far/compose.yaml"), compose);
    await laptop.run(
      `skep context create far --host ssh://root@${first.host.ip}; skep context use far`,
    );
    await laptop.run(
      "cd far; git init -q; git add .; git -c user.name=a -c user.email=a@test commit -qm first",
    );
    return new FarProject(laptop);
  }

  /** Runs a script in the project. Each link has a login of its own. */
  async run(link: "near" | "far" | "counting", script: string) {
    const startMs = performance.now();
    const output = await this.#laptop.run(
      `export LINK=${link}; cd far; : >~/link.log; ${script}; cp ~/link.log ~/counted.log`,
    );
    const lines = readFileSync(this.#laptop.path("counted.log"), "utf8").split("\n");
    const count = (word: string) => lines.filter((line) => line === word).length;
    return {
      output,
      ms: performance.now() - startMs,
      logins: count("login"),
      trips: count("trip"),
    };
  }

  /** Counts the round trips of a command. What ssh says by itself can add one, so a count above `wanted` is repeated. */
  async roundTrips(command: string, wanted: number): Promise<number> {
    let least = Infinity;
    for (let tries = 0; tries < 4 && least > wanted; tries += 1)
      least = Math.min(least, (await this.run("counting", command)).trips);
    return least;
  }
}
