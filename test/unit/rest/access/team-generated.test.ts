import assert from "node:assert/strict";
import * as fc from "fast-check";
import type { Route } from "../../../../src/rest/http/request.ts";
import { allRoutes } from "../../../../src/rest/routes/all-routes.ts";
import { requestTo } from "./team-requests.ts";
import { type Subject, stacks, TeamWorld } from "./team-world.ts";

/** What one user may do, from the rights alone. */
function abilitiesOf(rights: readonly string[]) {
  const has = (kind: string, stack: string) =>
    stack !== "" &&
    [stack, "*", stack.replace(/\d+$/, "*")].some((name) => rights.includes(`${kind}=${name}`));
  const deploys = (stack: string) => has("deploy", stack);
  return {
    readsAll: rights.includes("read"),
    readsAny: rights.some((right) => /^(read|deploy)/.test(right)),
    deploysAny: rights.some((right) => right.startsWith("deploy")),
    deploys,
    reads: (stack: string) => rights.includes("read") || has("read", stack) || deploys(stack),
    seesValues: (stack: string) => deploys(stack) || has("env", stack),
    routes: (stack: string) => rights.includes("route=*") || rights.includes(`route=${stack}.test`),
  };
}

type Abilities = ReturnType<typeof abilitiesOf>;
type Rule = (user: Abilities, subject: Subject) => boolean;

const reader: Rule = (user, { stack }) => user.reads(stack);
const deployer: Rule = (user, { stack }) => user.deploys(stack);
const nobody: Rule = () => false;

/** Who may call a route, besides administrators. The first row that matches counts. */
const oracle: readonly (readonly [RegExp, Rule])[] = [
  [/ \/_ping/, () => true],
  // Commands, files and ports inside a service need the rights for all of its settings.
  [
    /\/(exec|run|trigger|debug|forward|archive)$/,
    (user, { stack, isPrivileged }) => user.deploys(stack) && !isPrivileged && user.routes(stack),
  ],
  [/ \/(exec|runs)\//, nobody], // Somebody else has created these.
  [/^GET \/swarm(\/(users|webhook|repository|acme|unlockkey|check|clock|paths).*)?$/, nobody],
  [/^GET .*(doctor|export|changes|attach\/ws|get)$|^DELETE .*backups$/, nobody],
  [/^GET .*values$/, (user, { stack }) => user.deploysAny && user.seesValues(stack)],
  [/^GET .*restore-plan$/, deployer],
  [/^GET \/distribution|^POST \/(auth|services\/privileges)/, (user) => user.deploysAny],
  [
    /^GET \/(images|volumes|plugins|system|swarm\/(addresses|backups))|nodes.*metrics/,
    (user) => user.readsAll,
  ],
  [/^GET \/(networks|secrets)\/\{/, (user, { stack }) => user.deploysAny || user.reads(stack)],
  [
    /^GET .*variables$/,
    (user, { stack }) => user.reads(stack) || (user.readsAny && user.seesValues(stack)),
  ],
  [/^GET \/nodes|^GET (?!.*(\{|routes\/top))/, (user) => user.readsAny],
  [/^GET /, reader],
  [/prune|check$|connect$/, nobody],
  [/ \/(services|networks|secrets|configs|stacks|routes|build|swarm\/(volumes|runs))/, deployer],
  [/./, nobody],
];

/** The names of a stack that the manual lets deployers of other stacks see. */
const sharedNames = /[\w-]+_(default|key|page)\b|"com.docker.stack.namespace":"[\w-]+"/g;

const stackName = fc.constantFrom(...stacks, "pr-*", "*");
const right = fc.oneof(
  { weight: 4, arbitrary: stackName.map((name) => `deploy=${name}`) },
  { weight: 4, arbitrary: stackName.map((name) => `read=${name}`) },
  { weight: 3, arbitrary: fc.constantFrom("route=*", "route=alfa.test") },
  { weight: 1, arbitrary: fc.constantFrom(...stacks).map((name) => `env=${name}`) },
  { weight: 1, arbitrary: fc.constant("read") },
);

describe("every route, for a user with drawn rights", function () {
  this.timeout(600_000);
  let world: TeamWorld;
  let execId: string;

  before(async () => {
    world = await TeamWorld.build();
    const path = `POST /tasks/${world.subjects[0]?.taskId}/exec`;
    execId = (await world.api.allowed<{ Id: string }>("root", path, { Cmd: ["true"] })).Id;
  });
  after(() => world.stop());

  /** Resolves with what is wrong with the response. */
  async function tryRoute(route: Route, subject: Subject, user: Abilities): Promise<string[]> {
    const key = `${route.method} ${route.pattern}`;
    const { path, body } = requestTo(route, subject, world, execId);
    world.changes.length = 0;
    const answer = await world.call("ann", route.method, path, body);
    const text = answer.text().replace(/(?<="Data":")[^"]*/g, atob);
    // The lone service is in no stack, but a request can name a stack like it.
    const target = /stacks|build/.test(key) ? { ...subject, stack: subject.prefix } : subject;
    const mayCall = oracle.find(([pattern]) => pattern.test(key))?.[1](user, target);
    const isRefused = answer.status === 403;
    const isHidden = answer.status === 404 && /containers|exec|runs|networks/.test(key);
    const wrong = [
      mayCall && (isRefused || (isHidden && !/runs/.test(key))) && "is refused",
      !mayCall && !isRefused && !isHidden && "is not refused",
      !mayCall && world.changes.length > 0 && `calls ${world.changes}`,
      isRefused && !/lacks the right \\"[^"]+\\"/.test(text) && "names no right",
      isRefused && /(GET|POST|PUT|DELETE|HEAD) \//.test(text) && "names an API path",
      // An error may quote the name and the stack of the object that was asked for.
      ...leaksIn(
        key.endsWith("whoami") ? "" : text,
        user,
        answer.status >= 400 ? subject.prefix : "",
      ),
    ];
    return wrong.flatMap((what) =>
      what ? `${key} for ${subject.service} ${what}: ${answer.status} ${text.slice(0, 200)}` : [],
    );
  }

  function leaksIn(text: string, user: Abilities, excused: string): string[] {
    const unshared = user.deploysAny ? text.replace(sharedNames, "") : text;
    return [...stacks, "lone"].flatMap((prefix) => {
      const stack = prefix === "lone" ? "" : prefix;
      if (!user.seesValues(stack) && text.includes(`value-${prefix}`))
        return `shows a value of ${prefix}`;
      const isNamed = new RegExp(`${prefix}(_|-data|\\.test)|"${prefix}"`).test(unshared);
      const mayBeNamed = user.reads(stack) || user.seesValues(stack) || prefix === excused;
      return isNamed && !mayBeNamed ? `shows ${prefix}` : [];
    });
  }

  async function tryAll(rights: readonly string[]): Promise<void> {
    world.api.accessFile = `ann: ${rights.join(", ")}`;
    const wrong: string[] = [];
    for (const route of allRoutes)
      for (const subject of world.subjects)
        wrong.push(...(await tryRoute(route, subject, abilitiesOf(rights))));
    assert.equal(wrong.length, 0, `${rights.join(", ")}:\n${wrong.slice(0, 400).join("\n")}`);
  }

  it("follows the table of who may do what", async () => {
    const examples = [["read=alfa"], ["read=alfa", "deploy=bravo", "route=*"], ["deploy=pr-*"]];
    await fc.assert(
      fc.asyncProperty(fc.uniqueArray(right, { minLength: 1, maxLength: 4 }), tryAll),
      {
        numRuns: 15,
        examples: examples.map((rights): [string[]] => [rights]),
        endOnFailure: true,
      },
    );
  });

  // A response without the stack would pass the search for leaks too.
  for (const path of [
    ...["/services", "/tasks", "/containers/json", "/networks", "/secrets", "/configs", "/routes"],
    ...["/swarm/volumes", "/swarm/runs", "/swarm/journal?since=0", "/swarm/metrics", "/releases"],
    ...["/events?since=1&until=3", "/stacks/alfa/logs?stdout=1"],
  ]) {
    it(`shows a stack to its reader at ${path}`, async () => {
      world.api.accessFile = "ann: read=alfa";
      assert.match((await world.call("ann", "GET", path)).text(), /alfa_/);
    });
  }

  it("shows a stack's past events of the swarm to its reader", async () => {
    world.api.accessFile = "ann: read=alfa";
    const path = `/events?since=1&until=${world.api.clock.now() / 1_000 + 0.2}`;
    assert.match((await world.call("ann", "GET", path)).text(), /"Type":"service".*"alfa_web"/);
  });

  for (const [name, path, body, message] of [
    [
      "a privileged command",
      "POST /tasks/TASK/exec",
      { Cmd: ["id"], Privileged: true },
      /--user root/,
    ],
    [
      "a privileged command of Docker's",
      "POST /containers/alfa_web.1/exec",
      { Cmd: ["id"], Privileged: true },
      /"admin/,
    ],
    [
      "options of ps",
      "GET /containers/alfa_web.1/top?ps_args=-eo+etimes%3DPID,args",
      undefined,
      /use -ef or aux/,
    ],
    [
      "a shell with an added capability",
      "POST /containers/alfa_host.1/exec",
      { Cmd: ["sh"] },
      /whose settings add the capability .*SYS_ADMIN.*skep service logs alfa_host/,
    ],
    [
      "a shell in a stack that is only read",
      "POST /containers/bravo_web.1/exec",
      { Cmd: ["sh"] },
      /"deploy=bravo.*skep service logs bravo_web/,
    ],
  ] as const) {
    it(`refuses a deployer ${name}, and says what to do`, async () => {
      world.api.accessFile = "ann: deploy=alfa, route=*, read=bravo";
      const [method = "", url = ""] = path
        .replace("TASK", world.subjects[0]?.taskId ?? "")
        .split(" ");
      const answer = await world.call("ann", method, url, body);
      assert.equal(answer.status, 403);
      assert.match(answer.text(), message);
    });
  }
});
