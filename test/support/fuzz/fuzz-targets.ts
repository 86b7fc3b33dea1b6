// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the variables of compose files look like this
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Readable } from "node:stream";
import { parseDotenv } from "../../../src/api/syntax/variables/dotenv.ts";
import { decodeText } from "../../../src/base/decode-text.ts";
import { Template } from "../../../src/base/template/template.ts";
import { formatList } from "../../../src/cli/text/list.ts";
import { readArchive } from "../../../src/image/archive/archive-reader.ts";
import { ContentStore } from "../../../src/image/content-store.ts";
import { LayerStore } from "../../../src/image/layer-store.ts";
import { unpackLayer } from "../../../src/image/layers/unpack.ts";
import { parseManifest } from "../../../src/image/manifest.ts";
import { parseConfigJson, parseImageConfig } from "../../../src/image/parse-image-config.ts";
import { familiarTag, parseReference } from "../../../src/image/reference.ts";
import { checkImageReference } from "../../../src/model/validate/image-reference.ts";
import { validateServiceSpec } from "../../../src/model/validate/service.ts";
import { configText } from "../../../src/project/export/print-config.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";
import { parseFilters } from "../../../src/rest/http/filters.ts";
import { filterByPatterns, matchesPattern } from "../../../src/rest/http/patterns.ts";
import { readContainerCreate } from "../../../src/rest/translate/containers/container-create.ts";
import { readServiceSpec } from "../../../src/rest/translate/services/service-spec.ts";
import { planDockerfile } from "../builds/plan-dockerfile.ts";
import { buildSmallImage, packTar } from "../images/test-image.ts";
import type { FuzzTarget } from "./fuzz.ts";
import { derTargets } from "./fuzz-der.ts";
import { dnsTarget } from "./fuzz-dns.ts";

const texts = (...list: readonly string[]): Buffer[] => list.map((text) => Buffer.from(text));
const json = (...list: readonly unknown[]): Buffer[] =>
  list.map((value) => Buffer.from(JSON.stringify(value)));

/**
 * The parsers of inputs from users and clients, each with valid inputs. Files are written below the temporary folder.
 */
export async function fuzzTargets(): Promise<readonly FuzzTarget[]> {
  return [...textTargets, ...requestTargets, ...derTargets, dnsTarget, ...(await archiveTargets())];
}

const textTargets: readonly FuzzTarget[] = [
  {
    name: "env files",
    samples: texts("A=1\nexport B=\"x $A\\n\" # c\nC='y'\nD\n", "\uFEFFP=p$ss#w\r\nQ=${R:-${S}}\r"),
    words: ["'", '"', "$", "${", "}", "\\", "#", "\r", "\n", "=", "export ", "A=", "\0"],
    run: (input) => void parseDotenv(decodeText(input, "x.env"), () => undefined),
  },
  {
    name: "compose files",
    samples: texts(
      "services:\n  a:\n    image: x\n    ports: ['80:80', {target: 1, protocol: TCP}]\n    environment: [A=1]\n",
      "x-a: &a {image: $B}\nservices:\n  a: {<<: *a, command: 'a b', deploy: {replicas: 2}}\n  b: {build: .}\nnetworks: {n: }\n",
    ),
    words: [
      "&a",
      "*a",
      "<<",
      ": ",
      "- ",
      "{",
      "}",
      "[",
      "]",
      "\n",
      "  ",
      "!reset",
      "|",
      ">",
      "? ",
      "'",
    ],
    run: (input) => {
      const text = decodeText(input, "f.yml");
      const files = { readBytes: () => undefined };
      const { model, problems } = readStack(
        [{ file: "f.yml", text }],
        "/p",
        () => "v",
        files,
        "print",
      );
      if (problems.errors.length === 0) configText(model);
    },
  },
  {
    name: "Dockerfiles",
    samples: texts(
      '# escape=\\\nARG V=v1.2\nFROM --platform=$BUILDPLATFORM a:${V#v} AS x\nENV A=${V//./_} B="${A:-c}"\nONBUILD COPY --from=0 --chmod=u+x a b\nFROM x\nEXPOSE 1-9/udp\n',
      "FROM a\nRUN --mount=type=cache,dst=/c,uid=1 --mount=type=secret,id=a,env=B <<-E\n#!/x\n\tE\nCOPY <<A b /\n${PATH%%:*}\nA\n",
      'FROM scratch\nADD --checksum=ab https://h/r.git?tag=a#:d http://h/x /\nHEALTHCHECK --timeout=1s CMD ["a"]\nVOLUME ["/a"]\nSTOPSIGNAL 9\nWORKDIR a \\\n b\n',
    ),
    words: [
      "${A:-",
      "${A//*",
      "}",
      "$A",
      "'",
      '"',
      "\\",
      "\\\n",
      "<<",
      "<< E",
      " --",
      ",",
      "=",
      "[",
      " ",
      "\n",
      "ONBUILD ",
      "\nFROM x AS x",
      "\nENV A=$A$A",
    ],
    run: async (input) => void (await planDockerfile(input.toString())),
  },
  {
    name: "templates",
    samples: texts(
      '{{range $i, $x := .L}}{{if eq $i 1}}{{$x | printf "%05d"}}{{else}}-{{end}}{{end}}',
      '{{with .M}}{{json .}}{{index . "k"}}{{end}}{{/* c */}}{{- upper "a" -}}',
      "table {{.ID}}\\t{{truncate .Name 3}}",
    ),
    words: [
      "{{",
      "}}",
      '"',
      "`",
      "|",
      "(",
      ")",
      "$x",
      ".L",
      "range",
      "end",
      "else",
      "if",
      ":=",
      "printf",
    ],
    run: (input) => {
      const source = input.toString();
      formatList(
        [
          ["ID", "ID"],
          ["NAME", "Name"],
        ],
        [["1", "n"]],
        `{{${source}`,
      );
      new Template(source, { missing: "no value" }).render({ L: [1, 2], M: { k: "v" }, ID: "i" });
    },
  },
  {
    name: "names of images",
    samples: texts(
      "busybox",
      "r.example:5000/a/b_c:1.2",
      `x@sha256:${"0".repeat(64)}`,
      "[::1]:5/a",
    ),
    words: ["/", ":", "@", ".", "-", "__", "a", "A", "localhost/", "sha256:"],
    run: (input) => {
      const text = input.toString();
      checkImageReference("image", text);
      const known = parseReference(text);
      if (known.tag !== undefined) parseReference(familiarTag(known));
    },
  },
];

const requestTargets: readonly FuzzTarget[] = [
  {
    name: "filters",
    samples: json({ name: { "^web.*$": true }, label: ["a=b"] }, { name: ["(a+)+$", "(?i)x"] }),
    words: ['"name"', "[", "]", "{", "}", ",", "(", ")", "+", "*", "?", "{1,9}", "\\\\", "|", "a"],
    run: (input) => {
      const query = new URLSearchParams({ filters: input.toString() });
      const patterns = parseFilters(query, ["name", "label"]).get("name") ?? [];
      const names = ["web-1", `${"a".repeat(60)}!`];
      filterByPatterns(names, patterns, (name) =>
        patterns.some((each) => matchesPattern(name, each)),
      );
    },
  },
  {
    name: "bodies of containers and services",
    samples: json(
      {
        Image: "x",
        Cmd: ["a"],
        Env: ["A=1"],
        ExposedPorts: { "80/tcp": {} },
        HostConfig: { Binds: ["/a:/b:ro"], PortBindings: { "80/tcp": [{ HostPort: "80" }] } },
      },
      {
        Name: "web",
        TaskTemplate: {
          ContainerSpec: {
            Image: "x",
            Env: ["A={{.Node.ID}}"],
            Mounts: [{ Type: "bind", Source: "/a", Target: "/b" }],
          },
          Resources: { Limits: { MemoryBytes: 1e7 } },
        },
        Mode: { Replicated: { Replicas: 2 } },
        EndpointSpec: { Ports: [{ TargetPort: 80, Protocol: "TCP" }] },
      },
    ),
    words: ["null", "-1", "1e400", "{}", "[]", '""', "true", '"__proto__":{}', "{{", "}}", ","],
    run: (input) => {
      let body: unknown;
      try {
        body = JSON.parse(input.toString());
      } catch {
        return; // The server refuses such a request before.
      }
      for (const read of [
        readContainerCreate,
        (each: unknown) => validateServiceSpec(readServiceSpec(each)),
      ]) {
        read(body);
      }
    },
  },
];

async function archiveTargets(): Promise<FuzzTarget[]> {
  const image = await buildSmallImage("a:1");
  const layer = await packTar([
    { name: "d", type: "directory" },
    { name: `d/${"long".repeat(40)}`, content: "x" },
    { name: "d/link", type: "symlink", linkname: "../d" },
    { name: "d/.wh.gone" },
    { name: "p", content: "y", pax: { "SCHILY.xattr.user.a": "b" } },
  ]);
  const words = ["\0", "ustar\0", "../", "/", "7777777", ".wh.", "12 path=", "5", "L", "x", "g"];
  return [
    {
      name: "archives of images",
      samples: [image],
      words,
      run: (input) =>
        inFolder(async (folder) => {
          const content = new ContentStore(folder);
          const layers = new LayerStore(folder, content);
          await Promise.all([content.open(), layers.open()]);
          const platform = { os: "linux", architecture: "amd64" };
          for (const found of await readArchive(
            Readable.from([input]),
            { content, layers },
            platform,
          )) {
            parseImageConfig(parseConfigJson(await content.readBytes(found.config)));
          }
        }),
    },
    {
      name: "layers",
      samples: [layer],
      words,
      run: (input) => inFolder(async (folder) => await unpackLayer(Readable.from([input]), folder)),
    },
    {
      name: "manifests of images",
      samples: json(
        { schemaVersion: 2, config: { digest: `sha256:${"0".repeat(64)}`, size: 1 }, layers: [] },
        { manifests: [{ digest: `sha256:${"0".repeat(64)}`, size: 1, platform: { os: "linux" } }] },
        {
          rootfs: { diff_ids: [`sha256:${"1".repeat(64)}`] },
          config: { Env: ["A=1"], Labels: {} },
        },
      ),
      words: ["null", "[]", "{}", '"config":', '"layers":', "-1", "1e99", '"x"', ","],
      run: (input) => {
        parseImageConfig(parseConfigJson(input));
        parseManifest(input);
      },
    },
  ];
}

async function inFolder(work: (folder: string) => Promise<unknown>): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), "skep-fuzz-"));
  try {
    await work(folder);
  } finally {
    await rm(folder, { recursive: true, force: true });
  }
}
