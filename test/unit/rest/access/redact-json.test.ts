import assert from "node:assert/strict";
import { stackLabel } from "../../../../src/api/syntax/stack-label.ts";
import { redactJson, redactProcesses } from "../../../../src/rest/access/values/redact-json.ts";
import { table } from "../../../support/tables.ts";

const h = "(hidden)";
const known = [{ stack: "shop", names: [], values: ["hunter1"], specValues: ["hunter2"] }];
const isShown = (stack: string | undefined) => stack === "blog";
const inStack = (stack: string, more: object) => ({ Labels: { [stackLabel]: stack }, ...more });
const same = (json: object): [object, object] => [json, json];

table("a reader's view at a manager", (json: object) => redactJson(json, { isShown, known }), {
  "has the names of variables": [{ Env: ["A=1", "B=", "C"] }, { Env: [`A=${h}`, `B=${h}`, "C"] }],
  "hides a field that a spec gets later": [
    { ContainerSpec: { Novel: "a" } },
    { ContainerSpec: { Novel: h } },
  ],
  "keeps what Docker's types parse": same({
    ContainerSpec: { DNSConfig: { Nameservers: ["10.0.0.1"] }, Mounts: [{ Type: "bind" }] },
    HostConfig: { PortBindings: { "80/tcp": [{ HostIp: "::", HostPort: "80" }] } },
    IPAM: { Config: [{ Subnet: "10.0.0.0/24" }] },
  }),
  "keeps settings among labels": [
    { Labels: { "skep.routes": "a.test:80", Name: "a", Stack: "blog" } },
    { Labels: { "skep.routes": "a.test:80", Name: h, Stack: h } },
  ],
  "masks a value in a name": [
    { Database: { DataDirectory: "/srv/hunter1" } },
    { Database: { DataDirectory: `/srv/${h}` } },
  ],
  "masks known and quoted values in a message": [
    { Blocker: { Cause: 'no node has hunter2: exec: "old"; run "skep status"' } },
    { Blocker: { Cause: `no node has ${h}: exec: "${h}"; run "skep status"` } },
  ],
  "hides the command of an exec": [{ Action: "exec_start: a b" }, { Action: `exec_start: ${h}` }],
  "has all of the reader's own stack": same(inStack("blog", { Env: ["A=1"] })),
  "goes by a service's label, and not its containers'": [
    { Spec: inStack("shop", { TaskTemplate: inStack("blog", { Env: ["A=1"] }) }) },
    { Spec: inStack("shop", { TaskTemplate: inStack("blog", { Env: [`A=${h}`] }) }) },
  ],
});

const kept = (text: string): [string, string] => [text, text];
table(
  "an error whose spec is gone, in a task and in the journal",
  (Err: string) => {
    const headline = "Task shop_web.1 failed on host2: ";
    const json = { Err, Text: headline + Err, IsFault: true };
    const shown = redactJson(json, { isShown, known: [] }) as typeof json;
    return shown.Text === headline + shown.Err ? shown.Err : shown;
  },
  {
    "has no device": [
      "failed to mount local volume: mount //u:SEKRETx3@h/s:/var/lib/x, data: a=b: no such device",
      `failed to mount local volume: mount ${h}: no such device`,
    ],
    "has no command": [
      'exec: "/bin/db --pass pw9": stat /bin/db --pass pw9: no such file or directory',
      `exec: "${h}": stat ${h}: no such file or directory`,
    ],
    "has no later part of a command": ["stat ./a; echo pw9; secret", `stat ${h}`],
    "has no command that looks like advice": [
      'exec: "docker login -p pw9": not found',
      `exec: "${h}": not found`,
    ],
    "has no value after Skep's words": ["invalid option pw9", `invalid option ${h}`],
    "has no long number": ["invalid option 12345678", `invalid option ${h}`],
    "has no lone value": ["pw9", h],
    "has the exit code": kept("task: non-zero exit (137)"),
    "has the scheduler's reason": kept("no suitable node (insufficient resources on 2 nodes)"),
    "has the image": kept("No such image: example.test/web:1.2"),
    "has names and advice": kept(
      'node host2 is down, and has the only valid copy of volume shop_data; or run "skep volume restore shop_data"',
    ),
    "has the advice to restart a daemon": kept(
      'node host2 is down: run "systemctl restart skepd" there',
    ),
  },
);

table("a journal entry", (json: object) => redactJson(json, { isShown, known: [] }), {
  "has the details of a change": same({
    Kind: "change",
    IsFault: false,
    Text: "Service web was updated: Image from web:1 to web:2",
  }),
  "has no foreign text when a problem ends": [
    { Kind: "problem", IsFault: false, Text: "A problem was over after 1s: mount u:pw9@h" },
    { Kind: "problem", IsFault: false, Text: `A problem was over after 1s: mount ${h}` },
  ],
});

table(
  "a reader's view at a worker",
  (json: object) => redactJson(json, { isShown, known: undefined }),
  {
    "has no commands and errors": [
      { Path: "a", Args: ["b"], State: { Error: "no c" }, Config: { Image: "web:1", Cmd: ["d"] } },
      { Path: h, Args: [h], State: { Error: h }, Config: { Image: "web:1", Cmd: [h] } },
    ],
  },
);

describe("a reader's list of processes", () => {
  it("has no commands", () => {
    const Titles = ["PID", "CMD"];
    assert.deepEqual(redactProcesses({ Titles, Processes: [["7", "a b"]] }), {
      Titles,
      Processes: [["7", h]],
    });
  });
});
