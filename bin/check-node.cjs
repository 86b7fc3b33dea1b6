// Exits with advice if Node is too old. This file must run on every version of Node, so it uses only old syntax.
var wanted = require("../package.json").engines.node.replace(">=", "");
var present = process.versions.node;

function isOlder(version, than) {
  var a = version.split(".");
  var b = than.split(".");
  return Number(a[0]) < Number(b[0]) || (a[0] === b[0] && Number(a[1]) < Number(b[1]));
}

if (isOlder(present, wanted)) {
  console.error("Skep needs Node " + wanted + " or later, this is " + present + ".");
  console.error("Install a newer one from https://nodejs.org/en/download, or Skep's Debian package, which brings its own.");
  process.exit(1);
}
