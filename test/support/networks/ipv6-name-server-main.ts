// Usage: ADDRESS. A name server on that address, which gives every name the same IPv6 address.
// The name "dual.test" also has an IPv4 address. "private.test" has that and a unique local one instead.
// The process ends with its test host.
import dns2 from "dns2";

const { Packet } = dns2;
const [address = ""] = process.argv.slice(2);

const server = dns2.createUDPServer({ type: "udp6" });
server.on("request", (request, send) => {
  const response = Packet.createResponseFromRequest(request);
  response.header.ra = 1;
  for (const asked of request.questions) {
    const answer = (ip: string) =>
      response.answers.push(Packet.createResourceFromQuestion(asked, { ttl: 60, address: ip }));
    if (asked.type === Packet.TYPE.AAAA)
      answer(asked.name === "private.test" ? "fd00:99::1" : address);
    if (asked.type === Packet.TYPE.A && ["dual.test", "private.test"].includes(asked.name))
      answer("192.0.2.99");
  }
  void send(response);
});
server.bind(53, address);
