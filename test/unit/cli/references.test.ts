import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { ApiClient } from "../../../src/client/connection/client.ts";
import { ControlDaemon } from "../../support/cluster/control-daemon.ts";
import { tempFolder } from "../../support/folders.ts";

describe("references to existing objects", () => {
  let daemon: ControlDaemon;
  let client: ApiClient;

  beforeEach(async () => {
    daemon = await ControlDaemon.start();
    client = new ApiClient(daemon.address);
  });
  afterEach(() => daemon.stop());

  async function skep(line: string): Promise<string> {
    const { exitCode, output } = await daemon.skep(...line.split(" "));
    assert.equal(exitCode, 0, output);
    return output;
  }

  for (const kind of ["secret", "config"] as const) {
    describe(`in --${kind}-rm`, () => {
      let file: string;
      let firstId: string;
      const used = async () => {
        const { ContainerSpec } = (await client.services.inspect("web")).Spec.TaskTemplate;
        return (ContainerSpec?.Secrets?.length ?? 0) + (ContainerSpec?.Configs?.length ?? 0);
      };

      beforeEach(async () => {
        file = join(tempFolder("references"), "content");
        writeFileSync(file, "1");
        firstId = await skep(`${kind} create key ${file}`);
        await skep(`${kind} create other ${file}`);
        await skep(`service create -d --name=web --${kind}=key --${kind}=other busybox`);
      });

      const addVersion = async () => {
        writeFileSync(file, "2");
        await skep(`${kind} update -d key ${file}`);
        return (await client[`${kind}s`].inspect("key")).ID;
      };
      const refs: Record<string, () => Promise<string>> = {
        "a name": async () => "key",
        "a name in another case": async () => "KEY",
        "an ID": async () => firstId,
        "an ID prefix": async () => firstId.slice(0, 12),
        "the ID of the newest version": addVersion,
        "the ID of an older version": () => addVersion().then(() => firstId),
      };
      for (const [name, refOf] of Object.entries(refs)) {
        it(`may be ${name}`, async () => {
          assert.equal(await skep(`service update -d --${kind}-rm=${await refOf()} web`), "web");
          assert.equal(await used(), 1);
        });
      }

      it("are not taken for an ID prefix if they name another object", async () => {
        const name = firstId.slice(0, 3);
        await skep(`${kind} create ${name} ${file}`);
        for (const text of [name, "none"])
          assert.match(await skep(`service update -d --${kind}-rm=${text} web`), /no such item/);
        assert.equal(await used(), 2);
      });
    });
  }

  it("may be an ID prefix in --network-rm, which warns of a network that is not attached", async () => {
    const id = await skep("network create -d overlay front");
    await skep("service create -d --name=web --network=front busybox");
    assert.equal(await skep(`service update -d --network-rm=${id.slice(0, 12)} web`), "web");
    assert.match(
      await skep("service update -d --network-rm=front web"),
      /rm front: .*no such item/,
    );
  });

  describe("in route logs", () => {
    const routes = {
      web: "shop.example.com:80 --route=www.example.com:80",
      api: "shop.example.com/api:80",
      any: "*.example.org:80",
    };
    beforeEach(async () => {
      for (const [name, route] of Object.entries(routes))
        await skep(`service create -d --name=${name} --route=${route} busybox`);
    });

    for (const [target, want] of [
      ["web", ["web"]],
      ["www.example.com", ["web"]],
      ["shop.example.com", ["api", "web"]],
      ["https://shop.example.com/api/cart?id=1", ["api"]],
      ["a.example.org", ["any"]],
      ["-p blog shop.example.com/", ["web"]],
    ] as const) {
      it(`lead from ${target} to ${want.join(" and ")}`, async () => {
        const output = await skep(`route logs ${target}`);
        assert.deepEqual(output.match(/(?<=access log of )\w+/g)?.sort(), want);
      });
    }

    it("name the other routes in the same log", async () =>
      assert.match(await skep("route logs www.example.com"), /requests for shop.example.com$/m));

    for (const verb of ["logs", "top", "maintenance on", "maintenance off"]) {
      it(`get a hint if the host of "${verb}" is mistyped`, async () => {
        const { exitCode, output } = await daemon.skep(
          "route",
          ...verb.split(" "),
          "shpo.example.com",
        );
        assert.match(output, /Did you mean the route shop.example.com\?/);
        assert.equal(exitCode, 1);
      });
    }
  });
});
