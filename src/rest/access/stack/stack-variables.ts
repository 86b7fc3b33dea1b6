import type { ClusterApi } from "../../backend/cluster-api.ts";
import type { Deployer } from "./deployer.ts";

/** A deployer reads and changes the variables of its stacks. `env=STACK` lets it read those of another. */
export function stackVariables(cluster: ClusterApi, deployer: Deployer): Partial<ClusterApi> {
  return {
    async getVariables({ stack = "" }) {
      if (deployer.deploys(stack)) return await cluster.getVariables({ stack });
      deployer.requireVariables(stack);
      const { inputs, ...answer } = await cluster.getVariables({ stack });
      const files =
        inputs?.files.filter(({ kind }) => kind.startsWith("dotenv") || kind === "env") ?? [];
      return {
        ...answer,
        inputs: inputs && {
          ...inputs,
          files,
          stored: {},
          shell: {},
          imports: null,
          nextImports: null,
          earlier: null,
          builds: null,
        },
        compose: "",
        hidden: [],
      };
    },
    async changeVariables(request) {
      deployer.requireStack(request.stack ?? "");
      return await cluster.changeVariables(request);
    },
  };
}
