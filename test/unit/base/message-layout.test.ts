import { layOutMessage } from "../../../src/base/message-layout.ts";
import { table } from "../../support/tables.ts";

const event =
  "Error response from daemon: node host2 has the only valid copy of volume shop_data, which shop_db names";
const unchanged = (text: string) => [text, text] as const;

table("the layout of a message", layOutMessage, {
  "leaves a short one alone": unchanged("stack shop has no service cache; it has web"),
  "puts each piece of advice below what happened": [
    `${event}: bring the node back; or restore a backup with "skep volume restore shop_data"; --force removes it`,
    `${event}\n  bring the node back\n  or restore a backup with:\n    skep volume restore shop_data\n  --force removes it`,
  ],
  "takes the quotes and the full stop from a command": [
    `${event}. Run \`skep node ls\`, or use "skep status".`,
    `${event}.\n  Run:\n    skep node ls\n  or use:\n    skep status`,
  ],
  "keeps a short cause in the first line": unchanged(`${event}: permission denied`),
  "breaks no quotation or parenthesis": unchanged(`${event} "a; b" 'c; d' \`e. F\` (g; h)`),
  "takes no apostrophe for a quote": [
    `${event} as the stack's; read the node's log`,
    `${event} as the stack's\n  read the node's log`,
  ],
  "wraps a long list": [
    `${event}, ${"x".repeat(30)}, ${"y".repeat(30)}`,
    `${event}, ${"x".repeat(30)},\n  ${"y".repeat(30)}`,
  ],
  "keeps an indentation": [`a:\n  ${event}; wait`, `a:\n  ${event}\n    wait`],
  "leaves an indented command alone": unchanged(`  skep volume backup  # ${event}; it pauses`),
  "leaves a task's log alone": unchanged(`web has failed\nits last log lines:\n${event}; wait`),
});
