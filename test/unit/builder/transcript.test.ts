import assert from "node:assert/strict";
import { Transcript } from "../../../src/builder/run/transcript.ts";

describe("the output of steps that run side by side", () => {
  const much = `${"x".repeat(2 ** 20)}\n`;
  for (const { name, events, sortsSteps = false, want } of [
    { name: "is in one piece for each", events: "b1 a1 b. a2 a.", want: "A a1 a2 B b1" },
    { name: "goes on with the next step", events: "b1 a. b2 b.", want: "A B b1 b2" },
    { name: "ends with a step that fails", events: "b1 a1 b! a2 a.", want: "A a1 B b1" },
    { name: "has nothing after a failure", events: "b1 a1 a! b.", want: "A a1" },
    { name: "holds back only so much", events: "b+ a1 b. a.", want: "A B much A a1" },
    { name: "is not held for buildx", events: "b1 a1 b. a.", sortsSteps: true, want: "A B b1 a1" },
  ]) {
    it(name, async () => {
      let output = "";
      const onOutput = async (text: string): Promise<void> => {
        output += text.replace(much, "much\n");
      };
      const transcript = new Transcript({ onOutput, sortsSteps });
      const [a, b] = [await transcript.open(1, "A"), await transcript.open(2, "B")];
      for (const event of events.split(" ")) {
        const step = event.startsWith("a") ? a : b;
        if (event.endsWith(".")) await step.end();
        else if (event.endsWith("!")) await step.fail();
        else await step.write(event.endsWith("+") ? much : `${event}\n`);
      }
      assert.equal(output.trim().replaceAll("\n", " "), want);
    });
  }
});
