import { must } from "../../../src/base/assert.ts";
import { anything, integer, mapOf, record } from "../../../src/project/fields/decode.ts";
import { parseFile } from "../../../src/project/load/parse.ts";
import { parseStackDotenv } from "../../../src/project/load/stack-dotenv.ts";
import { kindName, scalar } from "../../../src/project/load/tree.ts";
import { Problems } from "../../../src/project/problems.ts";
import { readPullPolicy } from "../../../src/project/semantics/pull-policy.ts";
import { parsePublish } from "../../../src/project/values/ports.ts";
import { parseCommandLine, parseRatio, readNanoCpus } from "../../../src/project/values/values.ts";
import { having, refused, table } from "../../support/tables.ts";
import { read } from "./helpers.ts";
import { fails, gives, quiet, readUp, warns } from "./semantics/read-up.ts";

table("a ratio", (text: string) => parseRatio("--r", text), {
  "may be a half": ["0.5", 0.5],
  "is not negative": ["-1", refused(/from 0 to 1/)],
});

table("a number of CPUs", readNanoCpus, {
  "is not negative": ["-1", undefined],
  "is finite": ["1/0", undefined],
});

table("a command line", (text: string) => parseCommandLine("--c", text), {
  "closes its quotes": ["'a", refused(/unclosed quotes/)],
});

table("--publish", parsePublish, {
  "takes a target alone": ["target=80", having([{ TargetPort: 80 }])],
  "takes a range of targets": ["80-81", having([{ TargetPort: 80 }, { TargetPort: 81 }])],
  "keeps the source in host mode": [
    "target=80,mode=host,source=keep",
    having([{ PublishMode: "host" }]),
  ],
  "refuses a descending range": ["81-80", refused(/ascending/)],
  "refuses a colon without an address": [":80", refused(/invalid argument/)],
});

table("the period of a pull policy", (text: string) => readPullPolicy(text)?.pullEveryMs, {
  "may be a day": ["daily", 86_400_000],
  "may be a duration": ["every_1h", 3_600_000],
});

table(
  "a value in an env file of stack deploy",
  (text: string) => parseStackDotenv(text, () => undefined).assignments[0]?.value,
  {
    "ends before a comment": ["A=1 # one", "1"],
    "has escapes in double quotes": ['A="\\$B\\n"', "$B\n"],
  },
);

table(
  "the documents of a YAML file",
  ([text, isComposeMode]: [string, boolean]) => {
    const problems = new Problems(isComposeMode);
    const { length } = parseFile({ file: "f", text }, problems);
    return { length, errors: problems.errors.map(({ message }) => message) };
  },
  {
    "may be several for skep deploy": [["a: 1\n---\nb: 1", true], { length: 2, errors: [] }],
    "are one for stack deploy": [
      ["a: 1\n---\nb: 1", false],
      having({ length: 0, errors: [/single YAML document/] }),
    ],
    "are all maps": [["a: 1\n---\ntext", true], fails(/must be a map/)],
    "are not all empty": [["---\n", true], fails(/must be a map/)],
    "get only the syntax error": [["a: 1\n---\nb: 'x", false], fails(/^not valid YAML(?!.*tab)/)],
  },
);

const canary = (share: string) => `deploy: {update_config: {x-canary: ${share}}}`;

table("a value of a service", (keys: string) => readUp([keys]), {
  "may be the share of a canary": [
    `x-routes: ['a.test:80'], ${canary("10%")}`,
    having({ errors: [] }),
  ],
  "may turn the canary off": [canary("off"), quiet],
  "may be a policy with a list": [
    "x-autoscale: {min: 1, max: 2, cpu: [70]}",
    having({ a: { "x-autoscale": "min=1,max=2,cpu=70" } }),
  ],
  "may be a host with an equals sign": [
    "extra_hosts: [a=10.0.0.1]",
    gives({ extra_hosts: ["a:10.0.0.1"] }),
  ],
  "is no number for a host": ["extra_hosts: [1]", fails(/must be a string/)],
  "is no number for a tmpfs": ["tmpfs: [1]", fails(/must be a string/)],
  "may be an empty address": [
    "ports: [{target: 80, host_ip: ''}]",
    gives({ ports: [{ host_ip: undefined }] }),
  ],
  "is no name for an address": ["ports: [{target: 80, host_ip: a}]", fails(/host_ip must be/)],
  "may be a decimal mode": [
    "volumes: [{type: tmpfs, target: /t, tmpfs: {mode: 511}}]",
    gives({ volumes: [{ tmpfs: { mode: 0o777 } }] }),
  ],
  "may be an optional dependency that is missing": [
    "depends_on: {z: {condition: service_started, required: false}}",
    having({ errors: [], warnings: [], model: { services: [{ dependsOn: [] }] } }),
  ],
});

table(
  "the order of deployment",
  (services: string) =>
    read(`services: {${services}}`)
      .model.services.map(({ name }) => name)
      .join(),
  {
    "is by name": ["b: {image: x}, a: {image: x}", "a,b"],
    "puts a dependency first": ["a: {image: x, depends_on: [b]}, b: {image: x}", "b,a"],
    "follows the condition in a circle": [
      "a: {image: x, depends_on: {b: {condition: service_healthy}}}, b: {image: x, depends_on: [a]}",
      "b,a",
    ],
  },
);

table(
  "the order of problems",
  (places: [string, number, number][]) => {
    const problems = new Problems();
    for (const [at, [file, line, column]] of places.entries())
      problems.error({ file, line, column }, String(at));
    return problems.errors.map(({ message }) => message).join();
  },
  {
    "is by file, line and column": [
      [
        ["a", 2, 2],
        ["b", 1, 1],
        ["a", 2, 1],
      ],
      "2,0,1",
    ],
  },
);

table(
  "the type of a scalar in a message",
  (value: number | null) => kindName(scalar(value, { file: "f", line: 1, column: 1 })),
  {
    "is empty for null": [null, "empty"],
    "is its name otherwise": [1, "number"],
  },
);

table(
  "a decoded map",
  (text: string) => {
    const problems = new Problems();
    const value = record({ n: integer(1, 2), all: mapOf(integer()), free: anything })(
      must(parseFile({ file: "f", text }, problems)[0], "a map"),
      "",
      problems,
    );
    return {
      value,
      keys: Object.keys(value?.all ?? value ?? {}),
      errors: problems.errors.map(({ message }) => message),
    };
  },
  {
    "leaves out a number beyond its bounds": [
      "n: 3",
      having({ keys: [], errors: [/^n must be a whole number from 1 to 2/] }),
    ],
    "leaves out an entry without a value": [
      "all: {a: null}",
      having({ keys: [], errors: [/not empty/] }),
    ],
    "keeps a boolean where any value is allowed": ["free: true", having({ value: { free: true } })],
  },
);

table("a service of stack deploy", (keys: string) => read(`services: {a: {image: x, ${keys}}}`), {
  "is warned of an ignored key": ["container_name: b", warns(/container_name is ignored/)],
  "is warned of a variable that is not set": ["user: a$UNSET", warns(/UNSET is not set/)],
  "has no variables in a label that begins with x-": ["labels: {x-a: $UNSET}", quiet],
  "needs absolute targets": ["volumes: [{type: volume, target: a}]", fails(/absolute path/)],
  "needs a valid autoscaling policy": ["x-autoscale: x", fails(/x-autoscale: /)],
});
