import assert from "node:assert/strict";
import { defaultSocket } from "../../../src/base/default-socket.ts";

const [skep, docker] = ["/var/run/skep.sock", "/var/run/docker.sock"];
const unit = "/etc/systemd/system/multi-user.target.wants/skepd.service";
const dockerd = [docker, "/var/run/docker.pid"];

describe("the socket of this machine's daemon", () => {
  const cases: { name: string; given: string[]; want: string }[] = [
    { name: "without any daemon", given: [], want: skep },
    { name: "with both daemons", given: [skep, ...dockerd], want: skep },
    { name: "with dockerd alone", given: dockerd, want: docker },
    { name: "with a skepd at Docker's socket", given: [docker, unit], want: docker },
    { name: "while skepd restarts", given: [`${skep}.used`, ...dockerd], want: skep },
    { name: "after a boot, before skepd has started", given: [unit, ...dockerd], want: skep },
  ];
  for (const { name, given, want } of cases) {
    it(`is ${want} ${name}`, () => {
      assert.equal(
        defaultSocket((path) => given.includes(path)),
        want,
      );
    });
  }
});
