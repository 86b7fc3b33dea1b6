import type { ClusterApi } from "../../backend/cluster-api.ts";
import type { StackView } from "./stack-view.ts";

/**
 * A deployer may read and change the variables of their stacks. The right `env=STACK` allows reading another stack's.
 * The route that `read=STACK` may call replies with names only.
 */
export function stackVariables(cluster: ClusterApi, view: StackView): Partial<ClusterApi> {
  const { deployer } = view;
  return {
    async getVariables({ stack = "" }) {
      if (deployer.mayDeploy(stack)) return await cluster.getVariables({ stack });
      if (view.access === "deploy") deployer.requireVariables(stack);
      else if (!deployer.has([{ right: `env=${stack}`, action: "" }])) view.requireStack(stack);
      const { inputs, failedInputs: _, ...response } = await cluster.getVariables({ stack });
      // With only `env=STACK`, return the variables and env files, and blank out the stack's other deploy inputs.
      const files =
        inputs?.files.filter(({ kind }) => kind.startsWith("dotenv") || kind === "env") ?? [];
      return {
        ...response,
        imports: response.imports ? { ...response.imports, sources: null, replaced: [] } : null,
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
