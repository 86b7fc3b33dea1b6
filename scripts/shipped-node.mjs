// The Node that the Debian package contains.

export const nodeVersion = "24.24.0";
/** The last day of its security fixes, from https://github.com/nodejs/Release. */
export const nodeSupportedUntil = "2028-04-30";
/** Of npm's packages with the Node binary. */
export const nodeIntegrity = {
  x64: "sha512-xYN4A7XAcYxmqIBttSk7fqc+bJzsZoID7vOkRt0Q15P21Sjc9NdoOQWk94YYs8LQNaCUhN7P0Kz0quC7Q6+/TA==",
  arm64: "sha512-pxQg6NSyNSbDkc/kp1M+AiVWL5piml+GwA7qVlho/cwdJ/7EHbxWGlyM4rnaDtsSN6opRIRQb3mt0tzoslDotQ==",
};
