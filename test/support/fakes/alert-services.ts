// Local stand-ins for PagerDuty's Events API v2 and for Google Chat, which reject what their documentation rules out.
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";

export const routingKey = "0123456789abcdef0123456789abcdef";

interface Incident {
  readonly key: string;
  readonly payload: { summary: string; severity: string; custom_details?: { more?: number } };
  isOpen: boolean;
}

export class AlertServices {
  readonly incidents: Incident[] = [];
  readonly chatTexts: string[] = [];
  /** Why requests got status 400. */
  readonly rejections: string[] = [];
  /** PagerDuty answers 429 after this many further events. */
  quota = Infinity;
  /** PagerDuty applies the events, but answers 500. */
  losesResponses = false;
  readonly #server = createServer(async (request, response) => {
    const body = await text(request);
    try {
      assert.equal(request.method, "POST");
      assert.match(request.headers["content-type"] ?? "", /^application\/json/);
      const isChat = request.url === "/v1/spaces/a/messages?key=k&token=t";
      assert.ok(isChat || request.url === "/v2/enqueue", request.url);
      response.statusCode = isChat ? this.#postToChat(body) : this.#enqueue(body);
    } catch (error) {
      this.rejections.push(String(error));
      response.statusCode = 400;
    }
    response.end("{}");
  });

  /** Listens on loopback, and returns the webhook URLs. */
  async start(): Promise<{ pagerDuty: string; googleChat: string }> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    const origin = `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
    return {
      pagerDuty: `${origin}/v2/enqueue?routing_key=${routingKey}`,
      googleChat: `${origin}/v1/spaces/a/messages?key=k&token=t`,
    };
  }

  stop(): void {
    this.#server.close().closeAllConnections();
  }

  #postToChat(body: string): number {
    assert.ok(Buffer.byteLength(body) <= 32_000, "the message is too large");
    const message = JSON.parse(body);
    assertKnown(message, "text thread cardsV2");
    assertText(message.text, 32_000);
    this.chatTexts.push(message.text);
    return 200;
  }

  #enqueue(body: string): number {
    if (this.quota <= 0) return 429;
    this.quota -= 1;
    assert.ok(Buffer.byteLength(body) <= 512_000, "the event is too large");
    const event = JSON.parse(body);
    const { event_action: action, dedup_key: key, payload } = event;
    assertKnown(event, "routing_key event_action dedup_key payload client client_url links images");
    assert.equal(event.routing_key, routingKey);
    assert.match(action, /^(trigger|resolve)$/);
    assertText(key, 255);
    const open = this.incidents.find((incident) => incident.isOpen && incident.key === key);
    if (action === "trigger") {
      assertKnown(
        payload,
        "summary source severity timestamp component group class custom_details",
      );
      assertText(payload.summary, 1_024);
      assertText(payload.source, 255);
      assert.match(payload.severity, /^(critical|error|warning|info)$/);
      if ("timestamp" in payload) assert.match(payload.timestamp, /^\d{4}-\d\d-\d\dT/);
      if (!open) this.incidents.push({ key, payload, isOpen: true });
    } else if (open) open.isOpen = false;
    return this.losesResponses ? 500 : 202;
  }
}

function assertKnown(object: object, names: string): void {
  for (const name of Object.keys(object))
    assert.ok(names.split(" ").includes(name), `unknown field ${name}`);
}

function assertText(value: unknown, lengthMax: number): void {
  assert.ok(typeof value === "string" && value !== "" && value.length <= lengthMax, String(value));
}
