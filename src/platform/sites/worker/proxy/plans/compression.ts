/**
 * HAProxy matches these MIME types by prefix. Streaming types such as text/event-stream and gRPC are deliberately
 * omitted.
 */
const types = {
  text: "html plain css javascript xml csv markdown calendar",
  application:
    "json javascript x-javascript xml wasm xhtml+xml rss+xml atom+xml ld+json manifest+json vnd.api+json graphql-response+json",
  image: "svg+xml",
  font: "ttf otf",
};

/** Backend configuration. HAProxy itself skips responses that are already encoded, partial, or marked no-transform. */
export const compressionLines = [
  "compression algo gzip",
  ...Object.entries(types).map(([kind, subtypes]) => {
    const mimeTypes = subtypes.split(" ").map((subtype) => `${kind}/${subtype}`);
    return `compression type ${mimeTypes.join(" ")}`;
  }),
];
