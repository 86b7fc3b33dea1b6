import assert from "node:assert/strict";
import * as fc from "fast-check";
import { readProjectName } from "../../../src/project/schema/project-name.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";

const environment = (name: string) => ({ STAGE: "test" })[name];
const included = "name: included\nservices: { db: { image: db } }\n";
const nameOf = (...texts: string[]) =>
  readProjectName(sourcesOf(texts), "/p", environment, {
    read: (path) => (path === "/p/other.yaml" ? included : undefined),
  });
const sourcesOf = (texts: string[]) => texts.map((text, at) => ({ file: `${at}.yaml`, text }));

const names = [
  "",
  "name: shop",
  '"name": shop',
  "name: shop-$STAGE",
  "name:\n  shop",
  "name: *anchor",
  "name: !reset",
  "<<: { name: merged }",
  "include: [other.yaml]",
];
const services = [
  "services:\n  web:\n    image: &anchor web",
  "services: # all\n\n# name: comment\n  name:\n    image: &anchor web\n",
  "services:\n  web:\n    image: &anchor web\n    command: |\n      name: script",
  "services:\n  { web: { image: &anchor web } }",
  "services: { web: { image: &anchor web } }",
];
const others = [
  "",
  "volumes:\n  data:\n    name: volume",
  "x-copy: *anchor",
  "x-first: &anchor first",
];

const blockFile = fc
  .tuple(...[names, services, others].map((texts) => fc.constantFrom(...texts)))
  .chain((parts) => fc.shuffledSubarray(parts, { minLength: parts.length }))
  .map((parts) => `${parts.join("\n")}\n`);
const file = fc.oneof(
  { weight: 8, arbitrary: blockFile },
  blockFile.map((text) => text.replaceAll("\n", "\r\n")),
  blockFile.map((text) => text.replace(/^(?=.)/gm, "  ")),
  fc.constant("{\nservices:\n  { web: { image: web } },\n  name: flow\n}\n"),
);

describe("the name of a project", () => {
  it("is the one that loading the whole project finds", async () => {
    await fc.assert(
      fc.property(fc.array(file, { minLength: 1, maxLength: 2 }), (texts) => {
        const readBytes = (path: string) =>
          path === "/p/other.yaml" ? Buffer.from(included) : undefined;
        const { model } = readStack(sourcesOf(texts), "/p", environment, { readBytes }, "print");
        assert.equal(nameOf(...texts), model.name);
      }),
      { numRuns: 1500 },
    );
  });

  it("is found although a service is not valid YAML", () => {
    assert.equal(nameOf("services:\n  web: [\nname: shop\n"), "shop");
  });
});
