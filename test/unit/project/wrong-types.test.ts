import { table } from "../../support/tables.ts";
import { fieldsOf, read } from "./helpers.ts";

const mode = (text: string) => `secrets: [{ source: s, mode: ${text} }]`;
const readKeys = (keys: string) =>
  read(`services: { a: { image: a, ${keys} } }\nsecrets: { s: { external: true } }`);

table("a compose file is refused", (keys: string) => readKeys(keys).errors.join(), {
  "with an empty argument": ["command: [null]", /a string or number, not empty/],
  "with a boolean argument": ["command: [true]", /a string or number, not true/],
  "with a number as a command": ["command: 5", /a string or a list/],
  "with a negative ratio": ["deploy: { update_config: { max_failure_ratio: -1 } }", /from 0 to 1/],
  "with a list as a number": ["deploy: { replicas: [] }", /whole number/],
  "with a blank as a number": ['deploy: { replicas: " " }', /whole number/],
  "with a list as a choice": ["deploy: { mode: [] }", /one of/],
  "with a list as CPUs": ["deploy: { resources: { limits: { cpus: [] } } }", /number of CPUs/],
  "with a fraction as a mode": [mode("1.5"), /permission bits/],
  "with a negative mode": [mode("-1"), /permission bits/],
  "with too large a mode": [mode("4096"), /permission bits/],
});

table(
  "a flag in a compose file",
  (text: string) => fieldsOf(readKeys(`read_only: ${text}`), "a").read_only,
  {
    "may be a word for true": ['"yes"', true],
    "may be a word for false": ['"off"', false],
  },
);
