import { randomBytes, randomInt } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { writeFiles } from "../../test/support/folders.ts";

/** How much there is of each input. */
export type Amounts = ReturnType<typeof amountsOf>;

/** The usual amounts, multiplied by `scale`. */
export function amountsOf(scale: number) {
  return {
    services: 20 * scale,
    sites: 15 * scale,
    images: 5 * scale,
    replicas: 3 * scale,
    files: 300 * scale,
    fileMb: 5 * scale,
    logMb: scale,
  };
}

/** Writes the folders `shop`, `spare` and `sites`, which are projects, and what is copied and built. */
export function writeInputs(folder: string, amounts: Amounts): void {
  writeFiles(folder, {
    "shop/compose.yaml": composeFile(amounts.services),
    "spare/compose.yaml": composeFile(amounts.services),
    "sites/compose.yaml": waitingSites(amounts.sites),
    "app/Dockerfile":
      "FROM skep-test\nWORKDIR /app\nCOPY lib lib\nRUN ls -R lib > index\nCOPY main.sh .\n",
    "app/main.sh": "echo hello\n",
    "log/lines": logLines(amounts.logMb * 1e6),
  });
  writeFileSync(join(folder, "large"), randomBytes(amounts.fileMb * 1e6));
  for (let number = 0; number < amounts.files; number += 1) {
    const parent = join(folder, "app/lib", `part${Math.floor(number / 30)}`);
    mkdirSync(parent, { recursive: true });
    writeFileSync(join(parent, `file${number}`), randomBytes(randomInt(100, 8000)));
  }
}

const sleeper = `[sh, -c, "trap 'exit 0' TERM; sleep 100000 & wait"]`;

// One service in twenty has a task, and one in five has a volume. Swarm's virtual IPs need IPVS, which a kernel may lack.
function composeFile(count: number): string {
  const numbers = Array.from({ length: count }, (_, number) => number);
  const services = numbers.map(
    (number) => `
  s${number}:
    image: skep-test
    command: ${sleeper}
    environment:
      MODE: \${MODE:-plain}
      NAME: ${randomBytes(6).toString("hex")}
      PEER: http://s${randomInt(count)}:8080/
    volumes: [${number % 5 === 0 ? `data${number}:/data` : ""}]
    deploy:
      replicas: ${number % 20 === 0 ? 1 : 0}
      endpoint_mode: dnsrr
      labels: { team: team${number % 7} }
      resources: { limits: { memory: 512M } }`,
  );
  const volumes = numbers.filter((number) => number % 5 === 0).map((number) => `  data${number}:`);
  return `services:${services.join("")}\nvolumes:\n${volumes.join("\n")}\n`;
}

// No node has the label, so the deploy waits without starting anything.
function waitingSites(count: number): string {
  const services = Array.from(
    { length: count },
    (_, number) => `
  site${number}:
    image: skep-test
    command: ${sleeper}
    x-routes: [site${number}.example.com:80]
    deploy: { endpoint_mode: dnsrr, placement: { constraints: [node.labels.room == cellar] } }`,
  );
  return `services:${services.join("")}\n`;
}

function logLines(bytes: number): string {
  let text = "";
  while (text.length < bytes)
    text += `GET /items/${randomBytes(randomInt(4, 60)).toString("hex")} 200 ${randomInt(900)}ms\n`;
  return text;
}
