import assert from "node:assert/strict";
import { serviceKeys } from "../../../../src/api/fields/compose-service-keys.ts";
import { upKeys } from "../../../../src/api/fields/compose-up-keys.ts";
import { rowsOf } from "../../../../src/api/fields/field.ts";
import { serviceFields } from "../../../../src/api/fields/service-fields.ts";
import {
  composeKeyOf,
  summaryKeysOf,
  withComposeKeys,
} from "../../../../src/api/specs/compose-key.ts";
import { optionLabels } from "../../../../src/api/syntax/compose-labels.ts";
import { mayBePassword, withoutValues } from "../../../../src/api/syntax/diff-values.ts";
import { privilegeLabels } from "../../../../src/api/syntax/privileges/privilege-labels.ts";
import { byText } from "../../../../src/base/lists.ts";
import { changeLines } from "../../../../src/project/plan/print-diff.ts";
import { table } from "../../../support/tables.ts";

const inContainer = (field: string) => `TaskTemplate.ContainerSpec.${field}`;
const isMap = /(^|\.)(Env|Labels|Sysctls|DriverOpts|LogDriver\.Options|DriverConfig\.Options)$/;

/** A path as in a diff for every field that a service can have. The deprecated `Networks` is never stored. */
const fields = rowsOf(serviceFields)
  .filter(([path, { treatment }]) => treatment === "applied" && !/^(Name|Networks)$/.test(path))
  // Diffs compare these lists as a whole.
  .map(([path]) => path.replace(/(Preferences|Platforms|GenericResources)\[\].*/, "$1"))
  .map((path) => path.replace("[]", "[item]") + (isMap.test(path) ? "[key]" : ""));

describe("the compose key of a field", () => {
  for (const [field, want] of [
    [inContainer("Env[A.b]]"), "environment.A.b]"],
    [inContainer("Command"), "entrypoint"],
    [inContainer("Args"), "command"],
    [inContainer("TTY"), "tty"],
    [inContainer("Labels[a.B]"), "labels.a.B"],
    [inContainer("Labels[io.skep.shm-size]"), "shm_size"],
    [inContainer("Mounts[/a.B]"), "volumes[/a.B]"],
    [inContainer("Mounts[/a].VolumeOptions.Labels[x].Y]"), "volumes[/a].volume.labels.x].Y"],
    [inContainer("Secrets[env:PW].File.UID"), "secrets[env:PW].uid"],
    [inContainer("Ulimits[nofile].Soft"), "ulimits.nofile.soft"],
    ["TaskTemplate.Networks[shop_back].Aliases", "networks.shop_back.aliases"],
    ["TaskTemplate.Resources.Limits.NanoCPUs", "deploy.resources.limits.cpus"],
    ["EndpointSpec.Ports[80:80/tcp].PublishMode", "ports[80:80/tcp].mode"],
    ["Labels[team]", "deploy.labels.team"],
    ["Labels[skep.routes]", "routes"],
    ["Mode", "deploy.mode"],
    ["Mode.Replicated.Replicas", "deploy.replicas"],
    ["TaskTemplate.FieldOfANewerVersion", "field_of_a_newer_version"],
    ["constructor", "constructor"],
    ["removed", "removed"],
  ] as const) {
    it(`is ${want} for ${field}`, () => assert.equal(composeKeyOf(field), want));
  }

  it("exists in compose files, for every field that has one", () => {
    const known = [...rowsOf(serviceKeys), ...rowsOf(upKeys)].map(([path]) => path);
    const labels = Object.values({ ...optionLabels, ...privilegeLabels });
    const keys = [...fields, ...labels.map((label) => inContainer(`Labels[${label}]`))].map(
      composeKeyOf,
    );
    const isKnown = (key: string) => {
      const path = key.replace("[item]", "[]").replace("networks.item", "networks.NAME");
      const isOnPath = (row: string) => /^(\.|=|\[|$)/.test(path.slice(row.length));
      return known.some(
        (row) => (path.startsWith(row) && isOnPath(row)) || row.startsWith(`${path}[].`),
      );
    };
    assert.ok(keys.length > 100);
    assert.deepEqual(
      keys.filter((key) => /[A-Z]/.test(key)),
      [],
    );
    assert.deepEqual([...new Set(keys.filter((key) => !isKnown(key)))].sort(byText), [
      "configs[item].content",
      "deploy.max_concurrent",
      "deploy.placement.platforms",
      "force_update",
      "networks.item.target",
      "secrets[item].content",
      "volumes[item].tmpfs.options",
      "volumes[item].volume.driver",
      "volumes[item].volume.driver_opts.key",
    ]);
  });

  it("has its value hidden in a diff exactly if the field may hold a password", () => {
    const hooks = ["io.skep.post-start", "io.skep.pre-stop", "io.skep.entrypoint", "io.skep.new"];
    const labels = [...hooks.map((key) => inContainer(`Labels[${key}]`)), "Labels[skep.schedule]"];
    for (const field of [...fields, ...labels]) {
      for (const before of [undefined, '"old"']) {
        const diff = changeLines([{ field, before, after: '"new"' }]).join();
        assert.equal(withoutValues(diff) !== diff, mayBePassword(field), diff);
      }
    }
  });

  it("has the value of a compose file for the mode", () => {
    const change = { field: "Mode", before: "Global", after: "ReplicatedJob" };
    assert.deepEqual(changeLines([change], ""), ["~ deploy.mode: global -> replicated-job"]);
  });

  it("names a list item once in a summary, and leaves out the labels of a stack deploy", () => {
    const mount = ["", ".Source", ".Target"].map((rest) => inContainer(`Mounts[/d]${rest}`));
    const changed = [...mount, "Labels[com.docker.stack.image]", inContainer("Image")];
    assert.deepEqual(summaryKeysOf(changed), ["volumes[/d]", "image"]);
  });
});

table("a refusal", withComposeKeys, {
  "names the compose key beside the flag": [
    'invalid --mount (TaskTemplate.ContainerSpec.Mounts[0].Type): "x" is not one of bind, volume',
    'invalid --mount (volumes[0].type): "x" is not one of bind, volume',
  ],
  "ends a key before a full stop": [
    "check UpdateConfig.Order.",
    "check deploy.update_config.order.",
  ],
  "keeps the user's input": [
    'no such label "TaskTemplate.Mine"',
    'no such label "TaskTemplate.Mine"',
  ],
});
