import { once } from "node:events";
import type { AddressInfo } from "node:net";
import dns2 from "dns2";
import { askServer } from "../../../src/platform/sites/manager/certificates/dns/ask-server.ts";

const { Packet } = dns2;
type Entry = readonly [name: string, type: "A" | "NS" | "CNAME" | "TXT", value: string];

/** Name servers on loopback, each of which stands for an address. Any other address is silent. */
export class NameServers {
  /** By address. */
  readonly records = new Map<string, Entry[]>();
  /** Such as "192.0.2.1 TXT example.com". */
  readonly questions: string[] = [];
  readonly #servers = new Map<string, dns2.UDPServer>();

  readonly ask: typeof askServer = async (question, clock, signal) => {
    this.questions.push(`${question.server} ${question.type} ${question.name}`);
    const bound: AddressInfo | undefined = this.#servers.get(question.server)?.address();
    return bound && askServer({ ...question, server: `127.0.0.1:${bound.port}` }, clock, signal);
  };

  async start(address: string, entries: Entry[] = []): Promise<void> {
    this.records.set(address, entries);
    const server = dns2.createUDPServer((request, send) => {
      const [asked] = request.questions;
      const response = Packet.createResponseFromRequest(request);
      for (const [name, kind, value] of this.records.get(address) ?? []) {
        const type = Packet.TYPE[kind];
        if (name !== asked?.name || (type !== asked.type && kind !== "CNAME")) continue;
        const fields = { type, ttl: 60, address: value, ns: value, domain: value, data: value };
        response.answers.push(Packet.createResourceFromQuestion(asked, fields));
      }
      void send(response);
    });
    this.#servers.set(address, server);
    await once(server.bind(0, "127.0.0.1"), "listening");
  }

  stop(): void {
    for (const server of this.#servers.values()) server.close();
  }
}
