/** Tells the demo's story on standard output: numbered steps, quoted output, measured figures. */
export interface Narrator {
  step(title: string): void;
  say(text: string): void;
  /** Output of a command, indented. */
  quote(text: string): void;
  figure(what: string, value: string): void;
  /** Does the work, and shows its duration as a figure. */
  timed<T>(what: string, work: () => Promise<T>): Promise<T>;
}

export function narrator(): Narrator {
  let steps = 0;
  const print = (text: string): void => void process.stdout.write(`${text}\n`);
  const figure = (what: string, value: string): void =>
    print(`   ${`${what} `.padEnd(70, ".")} ${value}`);
  return {
    step(title) {
      steps += 1;
      print(`\n${steps}. ${title}`);
    },
    say: (text) => print(`   ${text}`),
    quote: (text) => print(text.trimEnd().replace(/^/gm, "   | ")),
    figure,
    async timed(what, work) {
      const start = performance.now();
      const result = await work();
      figure(what, `${((performance.now() - start) / 1000).toFixed(2)} s`);
      return result;
    },
  };
}
