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

const Titles = ["PID", "CMD"];
table(
  "a reader's list of processes",
  (psArguments: string) => redactProcesses({ Titles, Processes: [["7", "a b"]] }, psArguments),
  {
    "has no commands": ["", { Titles, Processes: [["7", h]] }],
    "has nothing in columns that the reader chose": ["-o args", { Titles, Processes: [[h, h]] }],
  },
);
