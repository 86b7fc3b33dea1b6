/** A part of the leader that runs for one term. Once `stop` has resolved, it proposes no more changes. */
export interface Loop {
  start?(): void;
  stop?(): void | Promise<void>;
}

export function startAll(loops: readonly Loop[]): { stop(): Promise<void> } {
  for (const loop of loops) loop.start?.();
  return {
    async stop() {
      await Promise.all(loops.map((loop) => loop.stop?.()));
    },
  };
}
