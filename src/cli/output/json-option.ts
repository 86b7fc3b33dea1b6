import { Option } from "commander";
import { parseChoice } from "../../project/values/values.ts";

/** `--format json` for a command whose output is no list, so that it takes no template. */
export function jsonOption(): Option {
  return new Option("--format <format>", "json prints the data as JSON")
    .argParser((text) => parseChoice("--format", text, ["json"]))
    .implies({ json: true });
}
