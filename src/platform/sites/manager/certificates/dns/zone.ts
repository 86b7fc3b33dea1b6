import dns2 from "dns2";
import { byText } from "../../../../../base/lists.ts";
import { AcmeFailure } from "../acme-failure.ts";
import type { Question } from "./ask-server.ts";

export interface Lookup {
  /** Recursive resolvers, used to find zones and the addresses of their name servers. */
  readonly resolvers: readonly string[];
  ask(question: Question): Promise<dns2.Packet | undefined>;
}

interface NameServer {
  readonly name: string;
  readonly address: string;
}

/** Where a TXT record belongs. */
export interface RecordLocation {
  readonly name: string;
  /** Empty if the resolvers found no zone. */
  readonly zone: string;
  readonly servers: readonly NameServer[];
}

const { TYPE } = dns2.Packet;
const aliasesMax = 8;
/** Limits on the name servers queried per zone, and on the addresses per server and IP family. */
const serversMax = 13;
const addressesMax = 2;

/** Follows CNAME records and NS delegation, as the CA will. Throws AcmeFailure. */
export async function findRecordLocation(
  challengeName: string,
  lookup: Lookup,
): Promise<RecordLocation> {
  let name = challengeName;
  for (let aliases = 0; aliases <= aliasesMax; aliases += 1) {
    // The name is untrusted input, and is passed to a hook that may be a shell script.
    if (name.length > 253 || !/^\w[\w-]*(\.[\w-]+)+$/.test(name)) break;
    const location = await locateInParentZone(name, lookup);
    const packets = (await queryTxt(location, lookup)).map(({ packet }) => packet);
    const records = packets.flatMap(({ answers, authorities }) => [...answers, ...authorities]);
    const [alias] = recordsOf(records, name, "CNAME");
    if (alias === undefined) {
      const delegation = recordsOf(records, name, "NS");
      if (delegation.length > 0)
        return { name, zone: name, servers: await serversOf(delegation, lookup) };
      const isOwnZone = recordsOf(records, name, "SOA").length > 0;
      return isOwnZone ? { ...location, zone: name } : location;
    }
    name = alias.domain?.toLowerCase() ?? "";
  }
  throw new AcmeFailure(
    "passing",
    `${challengeName} leads to no valid name: correct its CNAME record`,
  );
}

/** The names of the servers that have this value, and of those that answer without it. */
export async function checkTxtPropagation(
  location: RecordLocation,
  value: string,
  lookup: Lookup,
): Promise<{ having: string[]; lacking: string[] }> {
  const [having, lacking] = [new Set<string>(), new Set<string>()];
  for (const { server, packet } of await queryTxt(location, lookup)) {
    // A TXT value may be split into several strings.
    const texts = recordsOf(packet.answers, location.name, "TXT").map(({ data }) =>
      [data].flat().join(""),
    );
    (texts.includes(value) ? having : lacking).add(server);
  }
  return { having: [...having], lacking: [...lacking] };
}

// Queries the authoritative servers, because a resolver would cache a negative answer. Falls back to a resolver only if
// none of them responds, for example behind a firewall.
async function queryTxt({ name, servers }: RecordLocation, lookup: Lookup) {
  const queries = servers.map(async ({ name: server, address }) => {
    const packet = await lookup.ask({ server: address, name, type: "TXT", isRecursive: false });
    return packet === undefined ? [] : [{ server, packet }];
  });
  const answers = (await Promise.all(queries)).flat();
  if (answers.length > 0) return answers;
  const packet = await resolve(name, "TXT", lookup);
  if (packet !== undefined) return [{ server: "the leader's resolver", packet }];
  throw new AcmeFailure(
    "passing",
    `no name server answers the leader for ${name}: check those of the domain, or give --dns-resolver`,
  );
}

async function locateInParentZone(name: string, lookup: Lookup): Promise<RecordLocation> {
  const labels = name.split(".");
  for (let start = 1; start < labels.length; start += 1) {
    const zone = labels.slice(start).join(".");
    const packet = await resolve(zone, "NS", lookup);
    if (packet === undefined) break; // Continuing upwards could pick the wrong zone.
    const records = recordsOf(packet.answers, zone, "NS");
    if (records.length > 0) return { name, zone, servers: await serversOf(records, lookup) };
  }
  return { name, zone: "", servers: [] };
}

async function serversOf(
  records: readonly dns2.Packet.Resource[],
  lookup: Lookup,
): Promise<NameServer[]> {
  const names = [...new Set(records.flatMap(({ ns }) => ns ?? []))].sort(byText);
  const found = names.slice(0, serversMax).flatMap((name) =>
    (["A", "AAAA"] as const).map(async (type) => {
      const answers = (await resolve(name, type, lookup))?.answers ?? [];
      return answers
        .flatMap(({ address }) => (address ? { name, address } : []))
        .slice(0, addressesMax);
    }),
  );
  return (await Promise.all(found)).flat();
}

async function resolve(name: string, type: Question["type"], lookup: Lookup) {
  for (const server of lookup.resolvers) {
    const packet = await lookup.ask({ server, name, type, isRecursive: true });
    if (packet !== undefined) return packet;
  }
  return undefined;
}

function recordsOf(
  records: readonly dns2.Packet.Resource[],
  name: string,
  type: keyof typeof TYPE,
) {
  return records.filter(
    (record) => record.type === TYPE[type] && record.name.toLowerCase() === name,
  );
}
