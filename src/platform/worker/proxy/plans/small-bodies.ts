// A server such as gunicorn gives each request a worker from its first byte, so a few clients that stall can take them
// all. The proxy therefore holds a small request until its body is complete, or fills a buffer (decision 0103).

const hasSmallLength = "{ req.hdr_val(content-length) 1:65536 }";
const isGrpc = "{ req.fhdr(content-type) -m beg -i application/grpc }";
const isUpgrade = "{ req.fhdr(upgrade) -m found }";
/** Any other body without a length may be a stream, whose client waits for an answer before it goes on. */
const isFormWithoutLength =
  "{ req.fhdr(content-type) -m beg -i application/x-www-form-urlencoded } !{ req.fhdr(content-length) -m found }";

/** It must come before the test for `stopping`, since a reload may happen during the wait. After a minute it answers 408. */
export const smallBodyRule = `wait-for-body time 1m if ${hasSmallLength} !${isGrpc} !${isUpgrade} || ${isFormWithoutLength}`;
