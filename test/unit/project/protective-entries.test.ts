import assert from "node:assert/strict";
import { composeKeys } from "../../../src/api/fields/compose-keys.ts";
import { serviceKeys } from "../../../src/api/fields/compose-service-keys.ts";
import { parseFiles } from "../../../src/operations/project/read-files.ts";
import { extensionPlaces } from "../../../src/project/schema/misplaced-keys.ts";
import { having, table } from "../../support/tables.ts";
import { read } from "./helpers.ts";
import { planEntries } from "./plan-entries.ts";

const refuses = (refusal: RegExp) => having({ refusal });
const warns = (warning: RegExp) => having({ refusal: "", warnings: [warning] });
const purpose = "deploy";
const port = (address: string) => `ports: [{host_ip: "${address}", published: 81, target: 80}]`;
const publishing = (address: object) => ({
  EndpointSpec: { Ports: [{ PublishedPort: 81, TargetPort: 80, ...address }] },
});
const bind = (value: string) =>
  `volumes: [{type: bind, source: /a, target: /a, bind: {recursive: ${value}}}]`;

table("invalid entries that may protect something", planEntries, {
  "an address may not open a new port": [
    { keys: port("127.0.0.l"), purpose },
    refuses(/open on all addresses/),
  ],
  "an address may not open a bound port": [
    { keys: port("127.0.0.l"), purpose, running: publishing({ HostIP: "127.0.0.1" }) },
    refuses(/open on all addresses/),
  ],
  "an address of a port that is open already": [
    { keys: port("a.test"), purpose, running: publishing({}) },
    warns(/host_ip is ignored/),
  ],
  "an asterisk means all addresses": [{ keys: port("*"), purpose }, warns(/host_ip is ignored/)],
  "a misspelled security option": [
    { keys: "security_opt: [no-new-privilege]" },
    refuses(/security_opt\[0\] must be no-new-privileges/),
  ],
  "a security option as a map": [
    { keys: "security_opt: [no-new-privileges: true]" },
    refuses(/security_opt\[0\] must be/),
  ],
  "security options that are no list": [
    { keys: "security_opt: no-new-privileges" },
    refuses(/must be a list/),
  ],
  "a missing seccomp profile": [
    { keys: "security_opt: [seccomp=a.json]" },
    refuses(/there is no such file/),
  ],
  "an SELinux label": [{ keys: "security_opt: ['label:type:a']" }, warns(/is ignored/)],
  "a recorded security option": [
    { keys: "security_opt: [no-new-privilege]", recorded: {} },
    warns(/still ignored/),
  ],
  "a recorded key with Skep's prefix": [
    { keys: "x-skep-colour: red", recorded: {} },
    warns(/still ignored/),
  ],
  "a misspelled ro": [{ keys: "volumes: ['/a:/a:read-only']" }, refuses(/did you mean ro\?/)],
  "ro in upper case": [{ keys: "volumes: ['/a:/a:RO']" }, refuses(/did you mean ro\?/)],
  "the misspelled size of a tmpfs": [{ keys: "tmpfs: /a:Size=1m" }, warns(/Size=1m is ignored/)],
  "a misspelled ro of a tmpfs": [{ keys: "tmpfs: /a:readonl" }, refuses(/did you mean ro\?/)],
  "a misspelled mode for submounts": [
    { keys: bind("disable"), purpose },
    refuses(/must be one of/),
  ],
  "submounts that are wanted": [{ keys: bind("true"), purpose }, warns(/recursive is ignored/)],
});

const web = (keys: string) => `services: {web: {image: x, ${keys}}}`;
const warnsOf = (warning: RegExp) => having([warning]);

table("Skep's keys in the wrong place", (text: string) => read(text).warnings, {
  "under deploy": [
    web("deploy: {x-routes: [a.test:80]}"),
    warnsOf(/services.web.deploy.x-routes is ignored; move it directly under services.web$/),
  ],
  "at the top level": [`${web("")}\nx-routes: [a.test:80]`, warnsOf(/under services.NAME$/)],
  "beside the services": [
    "services: {web: {image: x}, x-routes: [a.test:80]}",
    warnsOf(/services.x-routes is ignored/),
  ],
  "on a port": [web("ports: [{target: 80, x-routes: [a.test:80]}]"), warnsOf(/ports.x-routes/)],
  "on the service": [web("x-canary: 10%"), warnsOf(/under services.web.deploy.update_config$/)],
  "in upper case": [web("x-ROUTES: [a.test:80]"), warnsOf(/did you mean x-routes\?$/)],
  "as a label": [web("labels: {x-skep-a: b}"), warnsOf(/labels.x-skep-a is ignored/)],
  "as an anchor": [`x-routes: &routes [a.test:80]\n${web("x-routes: *routes")}`, []],
  "inside a template": [`x-base: {x-routes: [a.test:80]}\n${web("")}`, []],
  "in their places": [
    `x-skep-backup: true\n${web("deploy: {x-autoscale: 'off', update_config: {x-probe: false}}")}`,
    [],
  ],
});

for (const purpose of ["up", "deploy", "build", "print"] as const) {
  const refusalOf = (text: string) => {
    const files = { sources: [{ file: "compose.yml", text }], folder: "/nowhere" };
    const { problems } = parseFiles(files, purpose);
    problems.refuseDropped();
    return problems.errors.map(({ message }) => message);
  };
  table(`keys with Skep's prefix are refused for "${purpose}"`, refusalOf, {
    "on a volume": [
      `${web("")}\nvolumes: {data: {x-skep-backup: "@daily"}}`,
      warnsOf(/top level of the file, or give one volume the label skep.backup$/),
    ],
    "in the plural": [`${web("")}\nx-skep-backups: off`, warnsOf(/did you mean x-skep-backup\?$/)],
    misspelled: [`${web("")}\nx-skpe-backup: true`, warnsOf(/did you mean x-skep-backup\?$/)],
    "with a needless prefix": [web("x-skep-routes: [a]"), warnsOf(/did you mean x-routes\?$/)],
    unknown: [`${web("")}\nx-skep-backup-keep: 7`, warnsOf(/the nearest is x-skep-backup$/)],
    "through a template": [
      `x-base: &base {x-skep-colour: red}\n${web("<<: *base")}`,
      warnsOf(/^services.web.x-skep-colour would be ignored/),
    ],
    "but not those of other tools": [`${web("")}\nx-colour: red`, []],
  });
}

describe("the places of Skep's keys", () => {
  it("cover every extension key that is applied", () => {
    const applied = JSON.stringify([composeKeys, serviceKeys]).match(/(?<=")x-[a-z-]+(?=":)/g);
    assert.deepEqual(new Set(applied), new Set(extensionPlaces.keys()));
  });
});
