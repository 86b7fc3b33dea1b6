// Servers such as gunicorn dedicate a worker to a request from its first byte, so a few slow clients can exhaust them.
// The proxy therefore buffers a small request until its body is complete or the buffer is full (decision 0103).

const hasSmallLength = "{ req.hdr_val(content-length) 1:65536 }";
const isGrpc = "{ req.fhdr(content-type) -m beg -i application/grpc }";
const isUpgrade = "{ req.fhdr(upgrade) -m found }";
/** Other bodies without a length are not buffered: they may be streams whose client waits for a response. */
const isFormWithoutLength =
  "{ req.fhdr(content-type) -m beg -i application/x-www-form-urlencoded } !{ req.fhdr(content-length) -m found }";

/** Must precede the `stopping` test, since a reload can happen during the wait. Responds with 408 after a minute. */
export const smallBodyRule = `wait-for-body time 1m if ${hasSmallLength} !${isGrpc} !${isUpgrade} || ${isFormWithoutLength}`;
