import { resolve } from "node:path";
import * as fc from "fast-check";
import Mocha from "mocha";
import "../../support/runner/fixed-environment.ts";
import { activate, surveying, takeReached } from "./probe.ts";
import type { Reach, Request, Result } from "./tester.ts";

// Runs test files on request. Each is loaded anew, but what it imports is loaded only once, which saves most of the time.

// On a busy machine, a timeout would seem to catch a mutant.
Object.assign(Mocha.Runnable.prototype, {
  timeout(...given: unknown[]) {
    return given.length === 0 ? 0 : this;
  },
});
fc.configureGlobal({ seed: 1, endOnFailure: true });
let loads = 0;

// As under mocha's own command, this fails the running test. A dropped `await` often shows in no other way.
process.on("unhandledRejection", (reason) => {
  throw reason;
});

process.on("message", async (request: Request) => {
  // If a test waits for something that nothing can bring about, the process now ends.
  process.channel?.unref();
  const result = await run(request).catch((error) => ({ failure: String(error), reaches: [] }));
  process.channel?.ref();
  process.send?.(result);
});

async function run({ file, mutant, tests }: Request): Promise<Result> {
  activate(mutant);
  const mocha = new Mocha({ bail: mutant !== surveying, reporter: class {} as never });
  mocha.suite.emit("pre-require", globalThis, file, mocha);
  loads += 1;
  await import(`${resolve(file)}?${loads}`);
  const all: Mocha.Test[] = [];
  mocha.suite.eachTest((test) => all.push(test));
  for (const [at, test] of all.entries())
    if (tests?.includes(at) === false)
      test.parent?.tests.splice(test.parent.tests.indexOf(test), 1);

  const reaches: Reach[] = [];
  let failure: string | undefined;
  let current = { test: -1, startMs: costMs() };
  const begin = (test: number): void => {
    reaches.push({ test: current.test, ms: costMs() - current.startMs, mutants: takeReached() });
    current = { test, startMs: costMs() };
  };
  await new Promise((done) => {
    mocha
      .run(done)
      .on("suite", () => begin(-1))
      .on("test", (test) => begin(all.indexOf(test)))
      .on("fail", (test) => {
        failure ??= test.fullTitle();
      });
  });
  begin(-1);
  mocha.dispose();
  return { failure, reaches };
}

/** The time of work and of waiting for others, but not of waiting for a processor. */
function costMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000 + performance.eventLoopUtilization().idle;
}
