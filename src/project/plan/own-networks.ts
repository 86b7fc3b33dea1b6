import type { StackModel } from "../schema/stack-model.ts";

/** Pure: the model of a preview, whose networks are named after its stack, so that it shares none with another one. */
export function withOwnNetworks(stack: string, model: StackModel): StackModel {
  const networks = Object.entries(model.networks).map(([key, network]) => {
    const { name = "", ...unnamed } = network;
    return [key, network.external || name.includes(stack) ? network : unnamed];
  });
  return { ...model, networks: Object.fromEntries(networks) };
}
