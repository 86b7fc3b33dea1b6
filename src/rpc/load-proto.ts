import type { MethodDefinition, ServiceDefinition } from "@grpc/grpc-js";
import { assert, must } from "../base/assert.ts";
import { schema } from "../gen/schema.ts";
import { ProtoTypes } from "./proto-codec.ts";

/** Encodes messages, in which fields may be missing, and decodes them with all fields present. */
export interface MessageCodec<Input, Output> {
  encode(message: Input): Buffer;
  decode(bytes: Uint8Array): Output;
}

const types = new ProtoTypes(schema);
const services = new Map<string, ServiceDefinition>();

/** The codec of the message `skep.<name>`. The type arguments are its generated types. */
export function messageCodec<Input extends object, Output>(
  name: string,
): MessageCodec<Input, Output> {
  assert(name in schema.messages, `no message skep.${name}`);
  return {
    encode: (message) => types.encode(name, message),
    decode: (bytes) => types.decode(name, asBuffer(bytes)) as Output,
  };
}

/** The gRPC service `skep.<name>`, for servers and clients. */
export function serviceDefinition(name: string): ServiceDefinition {
  const definition = services.get(name) ?? Object.fromEntries(methodsOf(name));
  services.set(name, definition);
  return definition;
}

function methodsOf(service: string): [string, MethodDefinition<object, object>][] {
  const methods = must(schema.services[service], `the service skep.${service}`)();
  return methods.map(([name, requestType, requestStream, responseType, responseStream]) => {
    const request = messageCodec<object, object>(requestType);
    const response = messageCodec<object, object>(responseType);
    return [
      name,
      {
        path: `/skep.${service}/${name}`,
        requestStream,
        responseStream,
        requestSerialize: request.encode,
        requestDeserialize: request.decode,
        responseSerialize: response.encode,
        responseDeserialize: response.decode,
      },
    ];
  });
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes)
    ? bytes
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
