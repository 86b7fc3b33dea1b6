// The runner names a test file by its path below test/, without ".test.ts": "integration/routes/samples".

/** The lanes of the runner, on every machine. Real daemons mostly wait, so four of their files fit on two cores. */
export const laneCount = 4;

/** The test files of one folder in test/. */
export interface Suite {
  readonly name: string;
  /** The lanes that each of its processes occupies. */
  readonly lanes: number;
  /** Its tests depend on how busy the machine is, so a failed process runs once more at the end, alone. */
  readonly isRetried: boolean;
}

/** In the order in which they start. Short processes follow long ones, so that no lane idles at the end. */
export const suites: readonly Suite[] = [
  { name: "app", lanes: 2, isRetried: true },
  { name: "integration", lanes: 1, isRetried: true },
  { name: "contract", lanes: 1, isRetried: true },
  { name: "simulation", lanes: 1, isRetried: false },
  { name: "unit", lanes: 1, isRetried: false },
  { name: "seeds", lanes: laneCount, isRetried: false },
  // A test that times out on a busy machine would seem to detect a mutant.
  { name: "mutation", lanes: laneCount, isRetried: true },
  // Emulated machines miss Skep's default deadlines if they have to share the processor.
  { name: "host", lanes: laneCount, isRetried: true },
  { name: "arm64", lanes: laneCount, isRetried: false },
];

/** Throws for a file outside all suites, which would otherwise never run. */
export function suiteOf(file: string): Suite {
  const suite = suites.find(({ name }) => file.startsWith(`${name}/`));
  if (suite !== undefined) return suite;
  const names = suites.map(({ name }) => name).join(", ");
  throw new Error(`test/${file} is in no suite; move it into one of the folders ${names}`);
}

/** The part of `make test-full`: the file's area in test/integration, or else its suite. */
export function partOf(file: string): string {
  const { name } = suiteOf(file);
  if (name !== "integration") return name;
  const [, area, rest] = file.split("/");
  if (area !== undefined && rest !== undefined) return area;
  throw new Error(`test/${file} is in no area; move it into a folder of test/integration`);
}

/** Whether a list names the file, or a folder above it. */
export function isListed(file: string, list: readonly string[]): boolean {
  return list.some((entry) => file === entry || file.startsWith(`${entry}/`));
}
