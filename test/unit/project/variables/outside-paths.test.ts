import { noImports } from "../../../../src/api/wire/variables.ts";
import { noContext } from "../../../../src/project/semantics/draft.ts";
import { readCheckout } from "../../../../src/project/variables/read-checkout.ts";
import { accepted, refused, table } from "../../../support/tables.ts";

interface Given {
  /** Keys of the service. */
  readonly keys: string;
  readonly stored: string;
  readonly shell?: string;
  readonly dotenv?: string;
}

function read({ keys, stored, shell, dotenv }: Given) {
  const text = `services: { web: { image: "web:\${TAG:?}", ${keys} } }
secrets: { key: { file: "${keys.includes("secrets") ? "$P" : "/etc/key"}" } }`;
  const checkout = {
    sources: [{ file: "compose.yaml", text }],
    folder: "/repo/app",
    folderInRepository: "app",
    owner: "ann",
    isTracked: () => false,
    lacksDotenv: dotenv === undefined,
    envFiles: [{ file: "/repo/app/.env", text: dotenv ?? "" }],
    shell: (name: string) => (name === "P" ? shell : undefined),
    readBytes: () => Buffer.from("A=1"),
    readText: () => "A=1",
  };
  const cluster = { Stored: { P: stored, TAG: "1" }, Imports: noImports, Release: 0, Hidden: [] };
  return readCheckout(checkout, cluster, () => ({ ...noContext, stack: "s" }));
}

const outside = refused(/leads to \/home\/ann.*outside the project/);
const [stored, secret] = ["../../home/ann", "secrets: [key]"];

table("a stored value in a local path", read, {
  "may not lead a secret outside": [{ keys: secret, stored }, outside],
  "may not lead an env file outside": [{ keys: "env_file: [$P]", stored }, outside],
  "may not lead a build outside": [{ keys: "build: $P", stored }, outside],
  "may not lead a Dockerfile outside": [{ keys: "build: { dockerfile: $P }", stored }, outside],
  "may not lead a mount outside": [{ keys: 'volumes: ["./$P:/a"]', stored }, outside],
  "may choose a file in the repository": [{ keys: secret, stored: "../keys/a" }, accepted],
  "may name a path of the nodes": [{ keys: 'volumes: ["$P:/a"]', stored: "/srv" }, accepted],
  "yields to the shell": [{ keys: secret, stored, shell: stored }, accepted],
  "may agree with the checkout": [{ keys: secret, stored, dotenv: `P=${stored}` }, accepted],
  "leaves the file's own paths alone": [
    { keys: 'build: /src, volumes: ["../../a:/a"], env_file: [/etc/env]', stored },
    accepted,
  ],
});
