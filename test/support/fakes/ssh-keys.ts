/** A public key of this type with these fields, as a .pub file has it. */
export function sshKeyOf(type: string, ...fields: Buffer[]): string {
  const parts = [Buffer.from(type), ...fields].flatMap((field) => [
    Buffer.from([0, 0, field.length >> 8, field.length & 255]),
    field,
  ]);
  return `${type} ${Buffer.concat(parts).toString("base64")}`;
}

/** Each number gives another key. */
export function anSshKey(number: number): string {
  return sshKeyOf("ssh-ed25519", Buffer.alloc(32, number));
}
