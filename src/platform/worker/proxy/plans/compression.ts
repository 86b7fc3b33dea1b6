/** HAProxy takes each as the beginning of a type. Streams such as text/event-stream and gRPC are left out on purpose. */
const types = {
  text: "html plain css javascript xml csv markdown calendar",
  application:
    "json javascript x-javascript xml wasm xhtml+xml rss+xml atom+xml ld+json manifest+json vnd.api+json graphql-response+json",
  image: "svg+xml",
  font: "ttf otf",
};

/** Lines of a backend. HAProxy itself spares answers that are encoded, partial, or marked no-transform. */
export const compressionLines = [
  "compression algo gzip",
  ...Object.entries(types).map(
    ([kind, names]) => `compression type ${names.replace(/\S+/g, `${kind}/$&`)}`,
  ),
];
