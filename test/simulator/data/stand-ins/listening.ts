// biome-ignore lint/performance/noBarrelFile: it stands in for the whole module.
export * from "../../../../src/worker/executor/await-listening.ts";

/** A simulated container listens on its routed ports from the start. */
export async function awaitListening(): Promise<void> {}
