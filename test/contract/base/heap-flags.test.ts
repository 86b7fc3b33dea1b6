import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import {
  adjustableFlags,
  nextLoad,
  noLoad,
  type ProcessState,
  v8FlagsFor,
} from "../../../src/base/heap-flags.ts";

describe("V8's flags", () => {
  const quiet = { liveBytes: 45e6, handles: 20, isBusy: false, keepsUnusedCode: false };
  const collector = (reducerMs: number, growth: number, trigger: number, pretenuring = "") => [
    `--gc-memory-reducer-start-delay-ms=${reducerMs}`,
    `--heap-growing-percent=${growth}`,
    `--minor-gc-task-trigger=${trigger}`,
    `--${pretenuring}allocation-site-pretenuring`,
  ];
  const forMemory = (age: number) => [
    "--optimize-for-size",
    "--semi-space-growth-factor=1",
    `--bytecode-old-age=${age}`,
    "--no-sparkplug",
    "--no-turbofan",
  ];
  const forSpeed = [
    "--no-optimize-for-size",
    "--semi-space-growth-factor=2",
    "--bytecode-old-age=6",
    "--sparkplug",
    "--turbofan",
  ];
  const never = 2147483647;
  const table: { name: string; given: Partial<ProcessState>; want: string[] }[] = [
    { name: "a small, quiet node", given: {}, want: [...collector(8000, 0, 80), ...forMemory(2)] },
    {
      name: "a daemon that has yet to join",
      given: { keepsUnusedCode: true },
      want: [...collector(8000, 0, 80), ...forMemory(6)],
    },
    {
      name: "a small, busy node",
      given: { isBusy: true },
      want: [...collector(8000, 0, 25), ...forSpeed],
    },
    {
      name: "100,000 tasks",
      given: { liveBytes: 100e6 },
      want: [...collector(never, 75, 25), ...forSpeed],
    },
    {
      name: "V8's default growth for a very large heap",
      given: { liveBytes: 900e6 },
      want: [...collector(never, 0, 25), ...forSpeed],
    },
    {
      name: "500 agents with a small heap",
      given: { handles: 500 },
      want: [...collector(8000, 30, 80, "no-"), ...forSpeed],
    },
    {
      name: "5,000 agents",
      given: { liveBytes: 400e6, handles: 5_000 },
      want: [...collector(never, 30, 80, "no-"), ...forSpeed],
    },
  ];
  for (const { name, given, want } of table) {
    it(name, () => assert.deepEqual(v8FlagsFor({ ...quiet, ...given }), want));
  }

  it("are known to this V8", () => {
    const flags = table.flatMap(({ want }) => want);
    const { stderr } = spawnSync(process.execPath, [...flags, "-e", ""], { encoding: "utf8" });
    assert.equal(stderr, "");
  });
});

describe("the flags that may be adjusted", () => {
  const [size, growth, turbofan] = [
    "--optimize-for-size",
    "--heap-growing-percent=0",
    "--turbofan",
  ];
  const table = [
    { options: ["", "--max-old-space-size=900"], want: [size, growth, turbofan] },
    { options: ["--no-optimize-for-size"], want: [growth, turbofan] },
    { options: ["--heap_growing_percent=9"], want: [size, turbofan] },
    { options: ['"--jitless"'], want: [size, growth] },
    { options: ["--no-opt"], want: [size, growth] },
  ];
  for (const { options, want } of table) {
    it(`with [${options}]`, () =>
      assert.deepEqual(adjustableFlags([size, growth, turbofan], options), want));
  }
});

describe("the load of a process", () => {
  const repeat = (count: number, cpuMs: number) => Array<number>(count).fill(cpuMs);
  const table = [
    { name: "a tenth of a core for ever", cpuMsPerSecond: repeat(1_000, 100), want: false },
    { name: "one second of work", cpuMsPerSecond: [1_000], want: false },
    { name: "two seconds of work", cpuMsPerSecond: [1_000, 1_000], want: true },
    { name: "a fifth of a core for 16 s", cpuMsPerSecond: repeat(16, 200), want: true },
    { name: "idle time is no credit", cpuMsPerSecond: [...repeat(99, 0), 2_000], want: true },
    { name: "29 s after long work", cpuMsPerSecond: [99_000, ...repeat(29, 0)], want: true },
    { name: "30 s after long work", cpuMsPerSecond: [99_000, ...repeat(30, 0)], want: false },
    {
      name: "saturated on an overloaded host",
      cpuMsPerSecond: repeat(7, 50),
      slowdown: 20,
      want: true,
    },
    {
      name: "idle on an overloaded host",
      cpuMsPerSecond: repeat(99, 10),
      slowdown: 20,
      want: false,
    },
  ];
  for (const { name, cpuMsPerSecond, slowdown = 1, want } of table) {
    it(`${name}: ${want ? "busy" : "quiet"}`, () => {
      const load = cpuMsPerSecond.reduce(
        (last, cpuMs) => nextLoad(last, { elapsedMs: 1_000, cpuMs, activeMs: cpuMs * slowdown }),
        noLoad,
      );
      assert.equal(load.isBusy, want);
    });
  }
});
