import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import * as protoLoader from "@grpc/proto-loader";
import fc from "fast-check";
import { must } from "../../../src/base/assert.ts";
import { schema } from "../../../src/gen/schema.ts";
import { messageCodec, serviceDefinition } from "../../../src/rpc/load-proto.ts";
import { ProtoTypes } from "../../../src/rpc/proto-codec.ts";
import { projectRoot } from "../../support/test-daemon.ts";

// The measure is @grpc/proto-loader, which encoded the data and messages of earlier versions.
const folder = join(projectRoot, "proto");
const loaded = protoLoader.loadSync(
  readdirSync(folder).filter((name) => name.endsWith(".proto")),
  {
    includeDirs: [folder],
    longs: Number,
    enums: String,
    defaults: true,
    oneofs: true,
  },
);

const anyNumber = fc.oneof(
  fc.integer(),
  fc.maxSafeInteger(),
  fc.constantFrom(0, -0.5, 1.5, -1.5, 2 ** 32 + 0.5, 2 ** 63, 2 ** 64, -(2 ** 64)),
  fc.constantFrom(Number.NaN, Number.POSITIVE_INFINITY, Number.NEGATIVE_INFINITY),
);
const anyText = fc.constantFrom("", "a", "__proto__", "7", "Grüße 🐝", "x".repeat(200));
const otherScalars: Readonly<Record<string, fc.Arbitrary<unknown>>> = {
  string: anyText,
  bool: fc.boolean(),
  bytes: fc.oneof(fc.uint8Array({ maxLength: 4 }), fc.constant("YWJj")),
};

function anyValue(type: string, depth: number): fc.Arbitrary<unknown> {
  if (type in schema.messages) return anyMessage(type, depth + 1);
  const names = schema.enums[type]?.();
  if (names !== undefined) return fc.constantFrom<unknown>(...Object.keys(names), 1, 9999);
  return otherScalars[type] ?? anyNumber;
}

// Each message is tested by itself, so one level of nesting is enough.
function anyMessage(name: string, depth = 0): fc.Arbitrary<object> {
  if (depth > 1) return fc.constant({});
  const fields = must(schema.messages[name], name)().fields.map(([, key, type, rule]) => {
    const value = anyValue(type, depth);
    const byRule = {
      single: value,
      repeated: fc.array(value, { maxLength: 2 }),
      map: fc.dictionary(anyText, value, { maxKeys: 2 }),
    };
    return [key, fc.option(byRule[rule], { freq: 3 })];
  });
  return fc.record(Object.fromEntries(fields));
}

function theirs(name: string): protoLoader.MessageTypeDefinition<object, object> {
  return loaded[`skep.${name}`] as protoLoader.MessageTypeDefinition<object, object>;
}

function outcome(decode: () => unknown): unknown {
  try {
    return decode();
  } catch {
    return "refused";
  }
}

describe("the codec of proto/", () => {
  // proto-loader does not list messages that are declared inside others. They are covered by these.
  const names = Object.keys(schema.messages).filter((name) => theirs(name) !== undefined);

  it("writes the same bytes and reads the same objects as proto-loader, for every message", () => {
    assert.ok(names.includes("Task"));
    for (const name of names) {
      const ours = messageCodec<object, object>(name);
      for (const message of fc.sample(anyMessage(name), { numRuns: 12, seed: 1 })) {
        const bytes = theirs(name).serialize(message);
        assert.deepEqual(ours.encode(message), bytes, name);
        const [got, want] = [ours.decode(bytes), theirs(name).deserialize(bytes)];
        assert.deepEqual(got, want, name);
        assert.deepEqual(Object.keys(got), Object.keys(want), name);
      }
    }
  }).timeout(60_000);

  it("refuses the damaged messages that proto-loader refuses, and reads the others alike", () => {
    for (const name of ["Task", "ServiceSpec", "Node"]) {
      const ours = messageCodec<object, object>(name);
      const damage = fc.tuple(anyMessage(name), fc.nat(), fc.nat(255), fc.boolean());
      for (const [message, at, byte, isCut] of fc.sample(damage, { numRuns: 200, seed: 1 })) {
        const whole = ours.encode(message);
        whole[at % whole.length] = byte;
        const bytes = isCut ? whole.subarray(0, at % whole.length) : whole;
        const want = outcome(() => theirs(name).deserialize(bytes));
        assert.deepEqual(
          outcome(() => ours.decode(bytes)),
          want,
          bytes.toString("hex"),
        );
      }
    }
  }).timeout(60_000);

  it("has the methods of every service", () => {
    const facts = (methods: object) =>
      Object.entries(methods).map(([name, one]) => [
        name,
        one.path,
        one.requestStream,
        one.responseStream,
      ]);
    for (const name of Object.keys(schema.services)) {
      assert.deepEqual(facts(serviceDefinition(name)), facts(must(loaded[`skep.${name}`], name)));
    }
  });

  it("refuses messages that are nested without end", () => {
    const types = new ProtoTypes({
      messages: {
        Box: () => ({ blank: () => ({ box: null }), fields: [[1, "box", "Box", "single"]] }),
      },
      enums: {},
      services: {},
    });
    const nested = (depth: number): object => (depth === 0 ? {} : { box: nested(depth - 1) });
    assert.throws(() => types.encode("Box", nested(101)), /nested too deeply/);
    const deepest = types.encode("Box", nested(100));
    const length = [(deepest.length & 127) | 128, deepest.length >> 7];
    const deeper = Buffer.concat([Buffer.from([10, ...length]), deepest]);
    assert.throws(() => types.decode("Box", deeper), /nested too deeply/);
  });
});
