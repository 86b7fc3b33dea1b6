import type { NetworkJson } from "../../../api/wire/network.ts";
import { api } from "../api/daemon.ts";
import { none, Tags } from "../components/values.tsx";
import { ObjectList } from "./object-list.tsx";

const list = () => api.networks.list({ filters: JSON.stringify({ scope: ["swarm"] }) });

export function NetworksPage() {
  return (
    <ObjectList<NetworkJson>
      kind="network"
      title="Networks"
      subtitle="Tasks in the same network reach each other by the names of their services."
      problemKinds={["subnet", "data-path", "encryption", "clear-traffic", "nat"]}
      list={list}
      identify={({ Id, Name, Created }) => ({ id: Id, name: Name, created: Created })}
      columns={{
        Driver: ({ Driver }) => Driver,
        Subnets: ({ IPAM }) => IPAM.Config?.map(({ Subnet }) => Subnet).join(", ") || none,
        Properties: (network) => <Tags texts={propertiesOf(network)} />,
      }}
      isEssential={({ Ingress }) => Ingress}
      isUsedBy={({ Spec, Endpoint }, id) =>
        Spec.TaskTemplate.Networks?.some(({ Target }) => Target === id) ||
        Endpoint.VirtualIPs?.some(({ NetworkID }) => NetworkID === id)
      }
      specOf={(fields) => ({
        Driver: "overlay",
        Attachable: fields.has("attachable"),
        Options: fields.has("encrypted") ? { encrypted: "" } : {},
        IPAM: { Config: fields.get("subnet") ? [{ Subnet: fields.get("subnet") }] : [] },
      })}
    >
      <label class="field">
        Subnet (optional)
        <input name="subnet" placeholder="10.20.0.0/24" />
      </label>
      <label>
        <input type="checkbox" name="attachable" /> Let standalone containers attach
      </label>
      <label>
        <input type="checkbox" name="encrypted" /> Encrypt the traffic between nodes
      </label>
    </ObjectList>
  );
}

function propertiesOf({ Ingress, Internal, Attachable, Options }: NetworkJson): string[] {
  const encrypted = Options?.["encrypted"] !== undefined;
  const properties = { ingress: Ingress, internal: Internal, attachable: Attachable, encrypted };
  return Object.entries(properties).flatMap(([name, set]) => (set ? [name] : []));
}
