import assert from "node:assert/strict";
import * as fc from "fast-check";
import {
  parseRoute,
  parseRoutes,
  routeOptionNames,
  routeTexts,
} from "../../../src/api/syntax/routes/route-text.ts";
import { routesIn, routesLabel } from "../../../src/api/syntax/service-labels.ts";
import { errorMessage } from "../../../src/base/errors.ts";
import { having, table } from "../../support/tables.ts";
import { type Deploy, planEntries } from "./plan-entries.ts";

const running = { Labels: { [routesLabel]: "old.test:80" } };
const label = (text: string) => `deploy: {labels: {${routesLabel}: "${text}"}}`;
const refuses = (refusal: RegExp) => having({ refusal });
const gives = (routes: string, ...warnings: RegExp[]) => having({ refusal: "", routes, warnings });

function planRoutes(deploy: Deploy) {
  const { refusal, warnings, spec } = planEntries(deploy);
  const routes = routesIn(spec?.Labels) ?? "";
  try {
    // The daemon validates the label in this way.
    parseRoutes(routes);
    return { refusal, warnings, routes };
  } catch (error) {
    return { refusal: errorMessage(error), warnings, routes: "" };
  }
}

for (const purpose of ["up", "deploy"] as const)
  table<Deploy>(`mistyped routes, read for ${purpose}`, (row) => planRoutes({ ...row, purpose }), {
    "a route that YAML has split is shown in quotes": [
      { keys: "x-routes: [b.test:80, a.test:80,login=staff,sticky]" },
      refuses(
        /^f0:1:\d+: services.a.x-routes\[1\]: login=staff .*: "a.test:80,login=staff,sticky"$/,
      ),
    ],
    "the key routes gets the same advice": [
      { keys: "routes: [a.test:80,login=staff]" },
      refuses(/in quotes: "a.test:80,login=staff"$/),
    ],
    "a split redirect has no valid part, but is ours": [
      { keys: "x-routes: [www.a.test,redirect=a.test]" },
      refuses(/in quotes: "www.a.test,redirect=a.test"$/),
    ],
    "a split and misspelled option gets both corrections": [
      { keys: "x-routes: [a.test:80,logn=staff]" },
      refuses(/"a.test:80,logn=staff": the options are .* one entry in quotes$/),
    ],
    "a route with an option lacks its port": [
      { keys: "x-routes: ['a.test,login=staff']" },
      refuses(/with the port of the tasks/),
    ],
    "a route is no list": [{ keys: "x-routes: a.test:80" }, refuses(/such as \["a.test:80"\]$/)],
    "an invalid entry stands beside a valid one": [
      { keys: "x-routes: [a.test:80, /api]" },
      refuses(/x-routes\[1\] "\/api"/),
    ],
    "the other key has a route": [
      { keys: "routes: [a.test:80], x-routes: [/api]" },
      refuses(/x-routes\[0\]/),
    ],
    "the label has a route": [
      { keys: `${label("a.test:80")}, x-routes: {a: b}` },
      refuses(/must be a list/),
    ],
    "the running service has a route": [
      { keys: "x-routes: [a.test]", running },
      refuses(/"a.test": .* to remove them, write x-routes: \[\]$/),
    ],
    "an empty list removes the routes": [{ keys: "x-routes: []", running }, gives("")],
    "another tool's key gets a warning": [
      { keys: "x-routes: [/api]", running: { Labels: {} } },
      gives("", /^the key x-routes is ignored: .*"\/api"/),
    ],
    "an optional route may be empty": [
      { keys: `x-routes: [a.test:80, "\${EXTRA:-}"]` },
      gives("a.test:80", /^an entry is ignored/),
    ],
    "an unset variable may have held options": [
      { keys: `x-routes: ["a.test:80\${OPTIONS}"]` },
      gives("a.test:80", /OPTIONS is not set/),
    ],
    "a route may not remove an option of the label": [
      { keys: `${label("a.test:80,login=staff")}, x-routes: [a.test:80]` },
      refuses(/lacks login=staff; remove one of them/),
    ],
    "a route may add an option to the label": [
      { keys: `${label("a.test:80")}, x-routes: ['a.test:80,sticky']` },
      gives("a.test:80,sticky"),
    ],
    "a later file has one name twice": [
      { keys: ["x-routes: [b.test:80]", "x-routes: ['a.test:80,login=staff', a.test:81]"] },
      refuses(/a.test is given twice/),
    ],
    "a recorded mistake keeps its routes, with a warning": [
      { keys: "x-routes: [a.test:80,login=staff]", running, recorded: {} },
      gives("a.test:80", /still ignored: .* "a.test:80,login=staff"$/),
    ],
    "a new value may not break a recorded route": [
      {
        keys: "x-routes: [$SITE]",
        running,
        recorded: { SITE: "a.test:80" },
        variables: { SITE: "a" },
      },
      refuses(/x-routes\[0\] "a"/),
    ],
    "a new value may not turn an ignored entry into a mistyped route": [
      {
        keys: "x-routes: [$SITE]",
        recorded: { SITE: "" },
        variables: { SITE: "a.test:80,logn=b" },
      },
      refuses(/the options are/),
    ],
  });

describe("any list of mistyped routes", () => {
  const options = [
    ...["sticky", "protocol=h2c", "http=serve", "http2=off", "strip", "compress", "hsts"],
    ...["redirect=z.test", "allow=2001:db8::/32", "deny=10.0.0.0/8", "login=staff", "rate=9/m"],
    ...["slow=1s", "errors=9%", "error-page=sorry"],
  ];
  const misspellings: ((text: string) => string)[] = [
    (text) => text.toUpperCase(),
    (text) => text.slice(1),
    (text) => text.replace("=", ":"),
    (text) => text.replace(/[:=].*/, ""),
  ];
  const sometimesMisspelled = (texts: fc.Arbitrary<string>) =>
    fc
      .tuple(texts, fc.integer({ min: 0, max: 20 }))
      .map(([text, index]) => misspellings[index]?.(text) ?? text);
  const quoted = (parts: string[]) => JSON.stringify(parts.join(","));
  const notations: ((parts: string[]) => string)[] = [
    ...[quoted, quoted, quoted, quoted],
    (parts) => parts.join(","),
    (parts) => parts.join(", ").replaceAll("=", ": "),
    (parts) => JSON.stringify(parts.join(" ")),
    (parts) => JSON.stringify(parts.join(";")),
    (parts) => JSON.stringify(parts),
    ([target = "", ...rest]) => JSON.stringify({ [target]: rest }),
    (parts) => `${quoted(parts)}, 80, true, null`,
  ];
  const entry = fc.record({
    target: sometimesMisspelled(fc.constantFrom("a.test:80", "b.test/api:81", "c.test/v1:82")),
    rest: fc.array(sometimesMisspelled(fc.constantFrom(...options)), { maxLength: 2 }),
    notation: fc.constantFrom(...notations),
  });

  it("is drawn from all options", () => {
    for (const option of options) parseRoute(`a.test/api:80,${option}`);
    assert.deepEqual(
      new Set(options.map((option) => option.replace(/=.*/, ""))),
      new Set(routeOptionNames),
    );
  });

  it("is refused, or every written route and option is in the spec", async () => {
    const outcomes = new Set<string>();
    const deploys = fc.record({
      entries: fc.array(entry, { minLength: 1, maxLength: 3 }),
      key: fc.constantFrom("x-routes", "x-routes", "routes"),
      purpose: fc.constantFrom("up", "deploy"),
      isList: fc.constantFrom(true, true, true, false),
      isRouted: fc.boolean(),
    });
    const property = fc.property(deploys, ({ entries, key, purpose, isList, isRouted }) => {
      const texts = entries.map(({ target, rest, notation }) => notation([target, ...rest]));
      const value = isList ? `[${texts.join(", ")}]` : JSON.stringify(texts.join(", "));
      const deploy = { keys: `${key}: ${value}`, purpose, ...(isRouted && { running }) };
      const { refusal, routes, warnings } = planRoutes(deploy);
      outcomes.add(refusal ? "refused" : routes ? "deployed" : "ignored");
      if (refusal) return;
      if (routes === "") {
        // The one exception: a key without any valid route, on a service that has none, may be another tool's.
        assert.ok(key === "x-routes" && !isRouted, deploy.keys);
        assert.match(warnings.join(), /x-routes is ignored/);
        return;
      }
      const written = entries.map(({ target, rest }) => [target, ...rest].join(","));
      assert.deepEqual(routeTexts(routes), written, deploy.keys);
    });
    await fc.assert(property, { numRuns: 1500 });
    assert.equal(outcomes.size, 3);
  });
});
