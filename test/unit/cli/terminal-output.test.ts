import assert from "node:assert/strict";
import { formatSummary } from "../../../src/cli/output/summary.ts";
import { formatUserError } from "../../../src/cli/session.ts";
import { formatList, formatTemplate } from "../../../src/cli/text/list.ts";
import {
  escapeControl,
  escapeControlInLines,
  escapeOutput,
} from "../../../src/client/text/escape-control.ts";
import { formatTable } from "../../../src/client/text/table.ts";

const evil = "web\u001b[31m\r\nfake line\u202e";
const shown = "web\\x1b[31m\\r\\nfake line\\u202e";

describe("untrusted texts on the terminal", () => {
  const table: [given: string, want: string][] = [
    [evil, shown],
    ["Grüße, 世界 🐝 C:\\new", "Grüße, 世界 🐝 C:\\new"],
    ["a\tb\u0000\u007f\u009b", "a\\tb\\x00\\x7f\\x9b"],
    ["a\u2028b", "a\\u2028b"],
  ];
  for (const [given, want] of table) {
    it(`escape ${JSON.stringify(given)}`, () => assert.equal(escapeControl(given), want));
  }

  it("keep line breaks where several lines are allowed", () => {
    assert.equal(escapeControlInLines("a\n\u001b[2Jb"), "a\n\\x1b[2Jb");
  });

  it("are escaped in tables, templates, summaries and errors", () => {
    const columns = [
      ["ID", "ID"],
      ["NAME", "Name"],
    ] as const;
    const rows = [["1", evil]];
    assert.equal(formatTable(["ID", "NAME"], rows), `ID   NAME\n1    ${shown}`);
    assert.equal(formatList(columns, rows, "{{.Name}}"), shown);
    assert.equal(formatList(columns, rows, "table {{.Name}}\\t{{.ID}}").split("\n").length, 2);
    assert.equal(formatSummary([["Name", evil]]), `Name: ${shown}`);
    assert.equal(formatUserError(new Error("a\u001b[31m\nb")), "a\\x1b[31m\nb");
  });

  it("are escaped in any output, which keeps its lines and the meaning of its JSON", () => {
    assert.equal(escapeOutput("a\tb\r\nc\rd\u001b\u009b\n"), "a\tb\r\nc\\rd\\x1b\\u009b\n");
    const text = `${evil}\\\u009b\u007f`;
    assert.match(escapeOutput(JSON.stringify(text)), /^[ -~]+$/);
    assert.equal(JSON.parse(escapeOutput(JSON.stringify(text))), text);
    assert.equal(formatSummary([[evil, "a"]]), `${shown}: a`);
  });

  it("are not changed in JSON", () => {
    const columns = [["NAME", "Name"]] as const;
    assert.deepEqual(JSON.parse(formatList(columns, [[evil]], "json")), { Name: evil });
    assert.equal(JSON.parse(formatList(columns, [[evil]], "{{json .Name}}")), evil);
  });
});

describe("codes in the user's own --format", () => {
  const [red, name] = ["\u001b[31m", "a\\x1b[2J"];
  const Name = "a\u001b[2J";
  const data = { Name, Args: [Name, "b"], Labels: { [Name]: Name }, Lines: "a\r\nb" };
  const table: [given: string, want: string][] = [
    ['{{printf "\\x1b[31m%s" .Name}}', red + name],
    ['{{.Name | printf "\\033[31m%s"}}', red + name],
    ['{{printf "%c[31m%s" 27 .Name}}', red + name],
    ['{{$red := "\\x1b[31m"}}{{$red}}{{print $red .Name}}', red + red + name],
    ['{{printf "%s|%s" (printf "\\x1b[31m%s" .Name) .Name}}', `${red}${name}|${name}`],
    ['{{join .Args "\\x1b[31m"}}', `${name}${red}b`],
    ['{{printf "\\x1b[31m%v" .Labels}}', `${red}map[${name}:${name}]`],
    ['{{printf "\\x1b[31m%s" (json .Name)}}', `${red}"a\\u001b[2J"`],
    ['{{printf "\\x1b[31m%.2s" .Lines}}', `${red}a\\`],
    ['{{"\\x1b[31m"}}{{printf "%s %q" .Name .Name}}', `${red}${name} "${name}"`],
    ['{{or .Name "\\x1b[31m"}} {{len (split .Name "\\x1b")}}', `${name} 2`],
  ];
  for (const [given, want] of table) {
    it(`keep their meaning in ${given}, and the data is escaped`, () => {
      assert.equal(formatTemplate(given).render(data), want);
    });
  }
});
