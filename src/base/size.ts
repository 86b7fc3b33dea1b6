/** The bytes of a size as Docker writes it, such as "256m" or "1.5GiB"; undefined for other text. */
export function readBytes(text: string): number | undefined {
  const match = /^(\d+(?:\.\d+)?)\s*([kmgt]?)i?b?$/i.exec(text);
  if (match === null) return undefined;
  const power = ["", "k", "m", "g", "t"].indexOf((match[2] ?? "").toLowerCase());
  return Math.round(Number(match[1]) * 1024 ** power);
}

/** Like `readBytes`, but also undefined for 0 and for sizes that are too large to be exact. */
export function readPositiveBytes(text: string): number | undefined {
  const bytes = readBytes(text) ?? 0;
  return bytes > 0 && Number.isSafeInteger(bytes) ? bytes : undefined;
}
