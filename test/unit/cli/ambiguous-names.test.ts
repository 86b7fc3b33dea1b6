import assert from "node:assert/strict";
import { ControlDaemon } from "../../support/cluster/control-daemon.ts";
import { checkout, fileIn, idle, VariableStack } from "./env/variable-stack.ts";

describe("a name that the project and something outside it both have", () => {
  const start = process.cwd();
  let shop: VariableStack;

  beforeEach(async () => {
    const flags = checkout(`services: { web: { ${idle} }, blog: { ${idle} } }`);
    shop = new VariableStack(await ControlDaemon.start());
    for (const stack of ["shop", "blog"]) await shop.skep(`deploy ${flags} -p ${stack}`);
    await shop.skep("service create -d --name web --replicas 0 --no-resolve-image images.test/a");
    process.chdir(fileIn(flags, "."));
  });
  afterEach(() => {
    process.chdir(start);
    return shop.stop();
  });

  it("is refused by the commands that change something", async () => {
    for (const line of [
      "service rm web",
      "service scale web=2",
      "restart web",
      "exec web.1 true",
      "stack stop blog",
    ])
      assert.match(await shop.skep(line, 1), /is ambiguous.*write shop_(web|blog);/, line);
  });

  it("only warns a command that reads", async () => {
    assert.match(await shop.skep("service inspect web"), /it is meant, and not shop_web/);
  });

  it("can be given either meaning as the refusal advises", async () => {
    await shop.skep("service update -d --env-add A=own shop_web");
    process.chdir("/");
    await shop.skep("service update -d --env-add A=other web");
    assert.deepEqual([shop.container()?.env, shop.container("web")?.env], [["A=own"], ["A=other"]]);
  });
});
