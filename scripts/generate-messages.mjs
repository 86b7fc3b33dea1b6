// Extracts the message templates from the string literals in src, as xgettext does, and writes them to
// src/gen/messages.ts. With them, Skep tells its own words from inserted text (src/api/syntax/variables/own-words.ts).
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

const source = join(dirname(fileURLToPath(import.meta.url)), "../src");
/** Stands for an inserted text. */
const placeholder = "\t";
const comment = String.raw`//.*|/\*[^]*?\*/`;
const string = String.raw`"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'`;
// A slash starts a regular expression where an operand is expected.
const regExp = String.raw`/(?<=(?:[(,=:[!&|?{;>]|\breturn)\s*/)(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\\n])+/`;
const token = new RegExp(`${comment}|${string}|${regExp}|[\`{}]`, "g");
const templateText = /((?:\\[^]|\$(?!\{)|[^`\\$])*)(`|\$\{)/y;

const templates = readdirSync(source, { recursive: true })
  // The web console runs in the browser, which masks nothing.
  .filter((path) => path.endsWith(".ts") && !/^(gen|console.pages)[\\/]/.test(path))
  .flatMap((path) => literalsOf(path))
  .flatMap((literal) => literal.split("\n"))
  .flatMap(templatesOf);
const catalog = [...new Set(templates)].sort().join("\n");
// As a constant, the text would be part of the code cache, which each run of the command line must load.
const text = `export const messages = (): string => ${JSON.stringify(catalog)};\n`;
const output = join(source, "gen/messages.ts");
mkdirSync(dirname(output), { recursive: true });
writeFileSync(output, text);

function literalsOf(path) {
  const code = readFileSync(join(source, path), "utf8");
  const literals = [];
  let offset = 0;
  const read = (pattern) => {
    pattern.lastIndex = offset;
    const match = pattern.exec(code);
    offset = match ? pattern.lastIndex : code.length;
    return match;
  };
  // Reads up to the brace that closes the block. Returns whether it has found one.
  const readBlock = () => {
    for (let match = read(token); match; match = read(token)) {
      const [found] = match;
      if (found === "}") return true;
      if (found === "{") readInnerBlock();
      else if (found === "`") readTemplate();
      else if (/^["']/.test(found)) literals.push(unescaped(found.slice(1, -1)));
    }
    return false;
  };
  const readInnerBlock = () => {
    if (!readBlock()) throw new Error(`src/${path}: a brace is not closed`);
  };
  const readTemplate = () => {
    const parts = [];
    // The single words that an expression chooses from, as in `${isOne ? "service" : "services"}`.
    const choices = [];
    for (;;) {
      const [, part, end] = read(templateText) ?? [];
      if (part === undefined) throw new Error(`src/${path}: a template literal is not closed`);
      parts.push(unescaped(part));
      if (end === "`") break;
      const start = offset;
      readInnerBlock();
      for (const [, word] of code.slice(start, offset).matchAll(/[?:]\s+"( ?[A-Za-z]{4,} ?)"/g))
        choices.push({ index: parts.length, word });
    }
    literals.push(parts.join(placeholder));
    for (const { index, word } of choices)
      literals.push(parts.slice(0, index).join(placeholder) + word + parts.slice(index).join(placeholder));
  };
  if (readBlock()) throw new Error(`src/${path}: a brace is not opened`);
  return literals;
}

function unescaped(literal) {
  return literal.replace(/\\([^])/g, (_, character) => ("nrt".includes(character) ? "\n" : character));
}

// A line with several words is a template, and so is a compound name such as "json-file". Of a line with one word, only
// a clause such as "service NAME" is.
function templatesOf(line) {
  if (/^(--)?[a-z]+([._-][a-z]+)+$/.test(line)) return line;
  const words = line.split(" ").filter((part) => /[A-Za-z]/.test(part));
  if (words.length > 1) return line.replace(/^ +| +$/g, "");
  return line
    .split(/[:;,] /)
    .map((clause) => clause.replace(/^[ +~-]+|[ .:]+$/g, ""))
    .filter((clause) => /^([A-Za-z]+( \t)+|\t [A-Za-z]+)$/.test(clause));
}
