import mocha from "mocha";

/** Longer messages are cut: the whole ones stand above. */
const messageLettersMax = 300;

/** The spec reporter plus a line for each failed or skipped test, and one closing line that any runner can read. */
export default class CiReporter extends mocha.reporters.Spec {
  readonly #skipped: string[] = [];

  constructor(runner: mocha.Runner, options?: mocha.MochaOptions) {
    super(runner, options);
    runner.on("pending", (test) => this.#skipped.push(test.fullTitle()));
  }

  override epilogue(): void {
    super.epilogue();
    for (const title of this.#skipped) console.log(`skipped: ${title}`);
    for (const { title, message } of this.failures.map(summaryOf)) {
      console.log(`failed: ${title}: ${message}`);
    }
    const { passes, failures, pending } = this.stats;
    console.log(`${passes} passed, ${failures} failed, ${pending} skipped`);
  }
}

function summaryOf(test: mocha.Test): { title: string; message: string } {
  const message = (test.err?.message ?? "").replace(/\s+/g, " ");
  const source = test.file?.replace(/^.*\/dist\/(.*)js$/, "$1ts") ?? "outside a test";
  return { title: `${source}: ${test.fullTitle()}`, message: message.slice(0, messageLettersMax) };
}
