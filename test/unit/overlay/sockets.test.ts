import assert from "node:assert/strict";
import { type Listener, parseListeners } from "../../../src/network/ports/listeners.ts";
import { hasBusyConnection } from "../../../src/overlay/flows/drain.ts";
import { planHolders } from "../../../src/overlay/host/held-ports.ts";

describe("a connection of a stopping task", () => {
  const ends = "10.0.1.3:80 10.0.1.9:40000";
  const used = "data_segs_out:1 data_segs_in:1";
  const cases = [
    [
      "is idle a while after its answer",
      `ESTAB 0 0 ${ends} ${used} lastsnd:1500 lastrcv:1600`,
      false,
    ],
    [
      "is idle after an immediate answer",
      `ESTAB 0 0 ${ends} ${used} lastsnd:1500 lastrcv:1500`,
      false,
    ],
    ["is idle if it was never used", `ESTAB 0 0 ${ends} lastsnd:1500 lastrcv:1500`, false],
    ["is busy while data flows", `ESTAB 0 0 ${ends} ${used} lastrcv:9000`, true],
    [
      "is busy if the client sent last",
      `ESTAB 0 0 ${ends} ${used} lastsnd:9000 lastrcv:3000`,
      true,
    ],
    [
      "is busy before its first answer",
      `CLOSE-WAIT 0 0 ${ends} data_segs_in:1 lastsnd:3000 lastrcv:3000`,
      true,
    ],
    [
      "is busy until a slow client has read all",
      `FIN-WAIT-1 0 900 ${ends} ${used} lastsnd:2000 lastrcv:3000`,
      true,
    ],
    ...(
      [
        ["is busy while a proxy keeps it open", "ESTAB 0 0 10.0.0.3:80", true],
        ["is so also at a server for both families", "ESTAB 0 0 [::ffff:10.0.0.3]:80", true],
        ["is idle once the proxy has closed it", "CLOSE-WAIT 0 0 10.0.0.3:80", false],
      ] as const
    ).map(
      ([name, start, want]) =>
        [name, `${start} 10.0.0.2:40000 ${used} lastsnd:8000 lastrcv:9000`, want] as const,
    ),
    ["is busy during its handshake", "SYN-RECV 0 0 [fd00::3]:80 [fd00::9]:40000", true],
    ["does not count if the task opened it", "ESTAB 0 0 10.0.1.3:40000 10.0.1.7:5432", false],
    ["does not count within the container", "ESTAB 0 0 127.0.0.1:80 127.0.0.1:40000", false],
  ] as const;
  for (const [name, given, want] of cases) {
    it(name, () =>
      assert.equal(
        hasBusyConnection(`LISTEN 0 511 *:80 *:* cwnd:10\n${given}\n`, ["10.0.0.3:80"]),
        want,
      ),
    );
  }
});

describe("a listener of the host", () => {
  const sshd: Listener = { protocol: "tcp", port: 22, address: "*", uid: 0, program: "sshd" };
  const users = { ...sshd, uid: 1000 };

  it("is read from the output of ss", () => {
    const listing = `tcp LISTEN 0 128 *:22 *:* users:(("sshd",pid=7,fd=3)) ino:4 sk:2 v6only:0 <->
udp UNCONN 0 0 127.0.0.53%lo:53 0.0.0.0:* uid:101 ino:5 sk:1 <->
tcp LISTEN 0 50 [::ffff:127.0.0.1]:22 *:* ino:6 sk:3 <->`;
    assert.deepEqual(parseListeners(listing), [
      sshd,
      { protocol: "udp", port: 53, address: "127.0.0.53", uid: 101, program: "" },
      { ...sshd, address: "127.0.0.1", program: "" },
    ]);
  });

  const cases = [
    { name: "keeps a port that it had first", given: users, want: true },
    { name: "goes on keeping it", given: users, earlier: ["22/tcp"], holders: [users], want: true },
    {
      name: "gets a published port as a system service",
      given: sshd,
      earlier: ["22/tcp"],
      want: true,
    },
    { name: "does not get it as a user's program", given: users, earlier: ["22/tcp"], want: false },
    { name: "does not matter on another port", given: { ...sshd, port: 23 }, want: false },
    { name: "does not matter on IPv6 alone", given: { ...sshd, address: "::" }, want: false },
  ];
  for (const { name, given, earlier = [], holders = [], want } of cases) {
    it(name, () => {
      const found = planHolders([given], new Set(["22/tcp"]), {
        published: new Set(earlier),
        holders,
      });
      assert.deepEqual(found, want ? [given] : []);
    });
  }
});
