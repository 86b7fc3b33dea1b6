import type * as real from "../../../../src/cli/build/send-build.ts";

/** The variable CODE of each built image, by its ID and its tags. */
export const builtCodes = new Map<string, string>();

/** An image depends only on the number in its Dockerfile. */
export const sendBuild: typeof real.sendBuild = async (_, { query, dockerfile }) => {
  const [code = ""] = /\d+/.exec(String(dockerfile)) ?? [];
  const ID = `sha256:${code.padStart(64, "0")}`;
  if (query.get("dryRun") !== "true")
    for (const name of [ID, ...query.getAll("t")]) builtCodes.set(name, code);
  return { ID: builtCodes.has(ID) ? ID : "", BuildKey: `${code.padStart(64, "0")}:base` };
};
