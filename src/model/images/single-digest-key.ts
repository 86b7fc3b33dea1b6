/**
 * Whether a stored build key is a single SHA-256 digest, which lists no base images. Only the end is matched, as
 * deployers' keys have a prefix.
 */
export function isSingleDigestKey(key: string): boolean {
  return /[0-9a-f]{64}$/.test(key);
}
