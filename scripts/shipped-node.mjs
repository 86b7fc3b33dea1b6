// The Node that the Debian package contains, and that `make` installs on a host with an older one.

export const nodeVersion = "26.15.1";
/** The last day of its security fixes, from https://github.com/nodejs/Release. */
export const nodeSupportedUntil = "2029-04-30";
/** Of npm's packages with the Node binary. */
const nodeIntegrity = {
  x64: "sha512-82fwYN3CqtVzekJVN9X42nvUc15qwR7kfgT0+njmxH/edUbwyqicOE+8pZ0CMxFqb1lZRi6kUjpoN7JQ5fkmLQ==",
  arm64: "sha512-NK7EaNKQmgpHGI3bk48eZsXdgLUlg5Bj3kFw0xZqdDcNnZqlIZzcmUeR9NmMTIanFSIpVzrcTi9zOzfdFoyxFQ==",
};

/** The npm package with the binary for a processor. */
export function nodePackage(processor) {
  return { name: `node-linux-${processor}`, version: nodeVersion, integrity: nodeIntegrity[processor] };
}
