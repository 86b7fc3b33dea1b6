/** Pure: whether a key was made by a version up to 0.4.0. That of a deployer has a mark in front. */
export function isFormerBuildKey(key: string): boolean {
  return /[0-9a-f]{64}$/.test(key);
}
