import assert from "node:assert/strict";
import type { ContainerSpecInput } from "../../../src/gen/skep/ContainerSpec.ts";
import { logTag } from "../../../src/model/containers/log-config.ts";
import { validateServiceSpec } from "../../../src/model/validate/service.ts";
import { aServiceSpec, aTaskSpec } from "../../support/fakes/builders.ts";

const overBudget = /(within \d+ steps|more than \d+ characters of text)/;
const labels = Object.fromEntries(Array.from({ length: 100 }, (_, at) => [`key${at}`, "value"]));
const many = <T>(length: number, make: (index: number) => T): T[] =>
  Array.from({ length }, (_, index) => make(index));
const variables = (count: number, text: string) => ({ env: many(count, (at) => `V${at}=${text}`) });
const volume = (options: object) => ({
  mounts: [{ type: "VOLUME", source: "v", target: "/v", volume: options } as const],
});

function validate(container: ContainerSpecInput): void {
  const task = aTaskSpec({ container: { image: "web", ...container } });
  validateServiceSpec(aServiceSpec({ annotations: { name: "web", labels }, task }));
}

describe("the budget of a spec's templates", () => {
  const loop = "{{range 3000}}{{end}}";
  const refused: Record<string, ContainerSpecInput> = {
    "many templates that are small by themselves": variables(10, loop),
    "many long results": variables(3, '{{printf "%999999d" 1}}'),
    "texts that are made but not printed": variables(
      1,
      '{{range 9}}{{$x := pad "a" 999999 0}}{{end}}',
    ),
    "a long pipeline in a loop": variables(1, `{{range 99}}{{1${" | not".repeat(300)}}}{{end}}`),
    "a long separator": variables(1, '{{join (split (pad "a" 3000 0) "") (pad "a" 9999 0)}}'),
    "a width for each item": variables(1, '{{printf "%999999v" .Service.Labels}}'),
    "a value that is used again and again": variables(
      1,
      `{{printf "${"%[1]q".repeat(99)}" (pad "a" 9999 0)}}`,
    ),
    "a map that is tested in a loop": variables(
      1,
      "{{range 999}}{{if $.Service.Labels}}{{end}}{{end}}",
    ),
    jumps: variables(1, "{{range 999}}{{continue}}{{end}}"),
    "names of variables that are no templates": { env: many(999, (at) => `V${at}{{=a`) },
    "a loop in the hostname": { hostname: loop },
    "a loop in a target": { mounts: [{ type: "TMPFS", target: `/t${loop}` }] },
    "a loop in a volume's label": volume({ labels: { a: loop } }),
    "a loop in a volume's option": volume({ driverOptions: { o: loop } }),
  };
  for (const [name, container] of Object.entries(refused)) {
    it(`is too small for ${name}`, () => assert.throws(() => validate(container), overBudget));
  }

  const accepted: Record<string, ContainerSpecInput> = {
    "2,000 variables": variables(2000, "{{.Service.Name}}"),
    "200 mounts": {
      mounts: many(200, (at) => ({ type: "VOLUME", source: "v{{.Task.Slot}}", target: `/${at}` })),
    },
    "a long text with a placeholder": variables(1, `${"x".repeat(900_000)}{{.Task.Slot}}`),
    "an option that works only with a real hostname": volume({
      driverOptions: { device: ':/{{index (split .Node.Hostname "-") 1}}' },
    }),
    "all labels": variables(5, "{{range $k, $v := .Service.Labels}}{{$k}}={{$v | upper}}{{end}}"),
  };
  for (const [name, container] of Object.entries(accepted)) {
    it(`is enough for ${name}`, () => assert.doesNotThrow(() => validate(container)));
  }

  it("also limits the tag of a log", () => {
    const config = { driver: "syslog", options: { tag: loop } } as const;
    assert.throws(() => logTag(config, { id: "", name: "", image: "" }), overBudget);
  });
});
