// Stops a release whose Node is near the end of its support, and warns if its line has a later version. That is no
// error, because an earlier tag must stay reproducible.
import { processors } from "./native-parts.mjs";
import { npm, root } from "./npm-archive.mjs";
import { nodeSupportedUntil, nodeVersion } from "./shipped-node.mjs";

const supportedDaysMin = 90;
const where = "scripts/shipped-node.mjs";

console.log(`The packages get Node ${nodeVersion}, whose line has security fixes until ${nodeSupportedUntil}.`);
if (Date.parse(nodeSupportedUntil) - Date.now() < supportedDaysMin * 86_400_000)
  fail(`A release needs them for ${supportedDaysMin} more days. Choose a later line in ${where}.`);

const [first, ...others] = processors.map(laterVersions);
const newest = first
  .filter((version) => others.every((list) => list.includes(version)))
  .sort(new Intl.Collator("en", { numeric: true }).compare)
  .at(-1);
if (newest === undefined) console.log("It is the newest version of that line.");
else {
  console.error(`WARNING: Node ${newest} is out, and may have security fixes. Put it into ${where}, with these hashes:`);
  for (const cpu of processors) console.error(`  ${cpu}: ${view(`node-linux-${cpu}@${newest}`, "dist.integrity")}`);
}

function laterVersions(cpu) {
  return view(`node-linux-${cpu}@^${nodeVersion}`, "version").filter((version) => version !== nodeVersion);
}

function view(spec, field) {
  try {
    return [JSON.parse(npm(root, "view", "--json", spec, field))].flat();
  } catch {
    fail(`npm's registry did not tell of ${spec}. Check this machine's connection, and try again.`);
  }
}

function fail(message) {
  console.error(message);
  process.exit(1);
}
