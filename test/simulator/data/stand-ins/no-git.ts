// The client starts only git in these ways, and the simulated user has none.

// biome-ignore lint/performance/noBarrelFile: it stands in for the whole module.
export * from "node:child_process";

const error = Object.assign(new Error("spawn git ENOENT"), { code: "ENOENT" });

export function spawnSync(): object {
  return { status: null, stdout: null, error };
}

export function execFileSync(): never {
  throw error;
}

export function execFile(
  _file: string,
  _args: string[],
  _options: object,
  done: (...result: unknown[]) => void,
): void {
  done(error, "", "");
}
