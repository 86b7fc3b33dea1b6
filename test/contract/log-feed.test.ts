import assert from "node:assert/strict";
import { appendFileSync, linkSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { LogFeed, logEnd, logStart } from "../../src/runtime/logs/forward/log-feed.ts";
import { tempFolder } from "../support/folders.ts";
import { deletedBytes } from "../support/open-files.ts";

describe("the feed of a log", () => {
  let path: string;
  let feed: LogFeed;
  // Each entry is older than the one before, as after jumps of the clock.
  let nanos = 999_999_999;

  const write = (text: string, tag = "F") => {
    nanos -= 1;
    appendFileSync(path, `2026-01-01T00:00:00.${nanos}+00:00 stdout ${tag} ${text}\n`);
  };
  const replace = (file: string, text = "") => {
    writeFileSync(`${path}.tmp`, text);
    renameSync(`${path}.tmp`, file);
  };
  const rotate = (number: number) => {
    linkSync(path, `${path}.${number}`);
    replace(path);
  };
  const restart = () => {
    feed.close();
    feed = new LogFeed(JSON.parse(JSON.stringify(feed.confirmed)));
  };
  const read = async (hasEnded = false): Promise<string> => {
    let text = "";
    for (let round = 0; feed.hasUpdates({ path, hasEnded }); round += 1) {
      assert.ok(round < 100);
      const { lines, hasGap } = await feed.read({ path, hasEnded });
      if (hasGap) text += "GAP ";
      text += Buffer.concat(lines.map(({ data }) => data)).toString();
    }
    return text;
  };

  beforeEach(async () => {
    path = join(tempFolder("feed"), "container.log");
    feed = new LogFeed(logStart);
    assert.equal(await read(), "");
    write("first");
    assert.equal(await read(), "first\n");
    feed.confirm();
  });
  afterEach(() => feed.close());

  it("gives again what was not confirmed, across rotations and restarts", async () => {
    write("a");
    rotate(1);
    write("b");
    rotate(2);
    for (const goBack of [() => feed.rewind(), restart, () => feed.confirm()]) {
      assert.equal(await read(), "a\nb\n");
      goBack();
    }
    restart();
    write("c");
    linkSync(path, `${path}.3`);
    assert.equal(await read(), "c\n");
  });

  it("finishes a single file that was replaced", async () => {
    write("a");
    replace(path);
    write("b");
    assert.equal(await read(), "a\nb\n");
  });

  it("does not repeat a file that was cut", async () => {
    write("a");
    rotate(1);
    replace(`${path}.1`, readFileSync(`${path}.1`, "utf8").replace(/.*\n/, ""));
    write("b");
    assert.equal(await read(), "a\nb\n");
  });

  it("goes on with the oldest file if its own is gone", async () => {
    restart();
    rmSync(path);
    write("a");
    rotate(2);
    write("b");
    assert.equal(await read(), "GAP a\nb\n");
  });

  it("tells of a gap if its file was replaced while the receiver was gone", async () => {
    feed.rewind();
    for (const text of ["lost", "a"]) {
      replace(path);
      write(text);
    }
    assert.equal(await read(), "GAP a\n");
  });

  it("holds no deleted file while the receiver stays away", async () => {
    write("lost");
    replace(path);
    write("a");
    for (let attempt = 0; attempt < 2; attempt += 1) {
      assert.match(await read(), /lost\na\n$/);
      feed.rewind();
    }
    assert.equal(deletedBytes("self", dirname(path)), 0);
    assert.equal(await read(), "GAP a\n");
  });

  it("joins a line across a restart, and gives one without an end once", async () => {
    write("a", "P");
    assert.equal(await read(), "");
    feed.confirm();
    restart();
    write("b");
    write("c", "P");
    assert.equal(await read(true), "ab\nc");
    feed.confirm();
    restart();
    assert.equal(await read(true), "");
  });

  it("passes over damage", async () => {
    appendFileSync(path, `${"\0".repeat(100_000)}\n`);
    write("a");
    assert.equal(await read(), "a\n");
  });

  it("can begin at the end", async () => {
    rotate(1);
    feed.close();
    feed = new LogFeed(logEnd(path));
    write("a");
    assert.equal(await read(), "a\n");
  });
});
