import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { must } from "../../../../src/base/assert.ts";
import { skep, type TestCluster } from "../../../support/cluster/test-cluster.ts";
import { visit } from "../../../support/console/test-browser.ts";

interface Visit {
  readonly cluster: TestCluster;
  readonly page: Page;
  look(name: string): Promise<void>;
}

/** The cases about the stack's page, curves and the range of time. "store" has five releases and a backup by now. */
export function thePast(current: () => Visit): void {
  const card = (name: string) => current().page.getByRole("region", { name, exact: true });
  const see = (name: string, text: string | RegExp) => card(name).getByText(text).first().waitFor();
  const chart = (title: string) =>
    current().page.getByLabel(`${title} over time`, { exact: true }).locator(".u-over");

  it("shows all about a stack on its page, and no value of a variable", async () => {
    const { cluster, page, look } = current();
    const variables = { Set: { API_KEY: "swordfish" }, Unset: [] };
    await cluster.first.api("POST", "/stacks/store/variables", variables);
    await skep(cluster.first, "service", "update", "-d", "--schedule=0 12 29 2 *", "store_migrate");
    await visit(page, "stacks/store?last=15m");
    await page.getByLabel("Addresses").getByText("store.example.com", { exact: true }).waitFor();
    await see("Services", "store_web");
    await see("Last releases", "Rollback to 1");
    await see("Variables", "API_KEY");
    await see("Volumes", /ago\s*Next: Feb 2[89]/);
    await see("Jobs", /Feb 29|Mar 1/);
    await card("Jobs").locator("summary .bad").first().waitFor();
    await see("Timeline", /by .*(root|uid=0)/);
    await see("Metrics", /peak [\d.]+[KM]iB/);
    await see("Logs", "migrated");
    assert.doesNotMatch(await page.content(), /swordfish|hunter2|sale/);
    await look("stack");
  });

  it("opens the marks of curves by the keyboard", async () => {
    await card("Metrics")
      .getByRole("button", { name: /release \d/i })
      .first()
      .focus();
    const text = await card("Metrics")
      .locator(".mark-text:visible")
      .first()
      .getAttribute("data-text");
    assert.match(text ?? "", /\d\d:\d\d:\d\d .*release \d/i);
  });

  it("zooms by dragging, and keeps the range for the logs and the next page", async () => {
    const { page } = current();
    await page.getByRole("button", { name: "30d" }).click();
    await see("Metrics", /Means of \d+ h/);
    await chart("Memory").hover({ position: { x: 20, y: 90 } });
    const { x, y, width } = must(await chart("Memory").boundingBox(), "the chart");
    await page.mouse.down();
    await page.mouse.move(x + width / 2, y + 90, { steps: 3 });
    await page.mouse.up();
    await page.waitForURL(/stacks\/store\?since=.*Z&until=.*Z$/);
    await see("Metrics", "Nothing was measured in this time.");
    await see("Logs", /^There is no output/);
    const query = page.url().split("?")[1];
    await card("Services").getByRole("link", { name: "store_web" }).click();
    await card("Tasks").waitFor();
    assert.equal(page.url().split("?")[1], query);
  });

  it("takes a range as it is typed, and refuses one that ends before it begins", async () => {
    const { page } = current();
    await see("Range of time", /Times are in \w+/);
    await page.getByRole("button", { name: "From…" }).click();
    for (const [to, text] of [
      ["2001-01-01T04:00", "The beginning must lie between"],
      ["", "to now"],
    ] as const) {
      await page.getByLabel("To", { exact: true }).fill(to);
      await page.locator("dialog [type=submit]").click();
      await see("Range of time", text);
    }
    await chart("Memory").waitFor();
  });

  it("has curves of hosts and volumes, and the past of a removed service", async () => {
    const { page } = current();
    await visit(page, "nodes/h2");
    await chart("Disk").waitFor();
    await chart("Memory by service").waitFor();
    await card("The host").locator(".marks button").first().waitFor();
    await visit(page, "routes/store.example.com");
    await chart("Requests").waitFor();
    await visit(page, "volumes/store_data");
    await chart("Size").waitFor();
    await visit(page, "services/broken");
    await see("Timeline", /exit \(3\)/);
    await visit(page, "stacks/nothing");
    await page.getByText("This stack has no services.").waitFor();
    await see("Volumes", "The stack has no volumes.");
    await see("Timeline", "Nothing is recorded");
  });

  it("shows a kill for memory that its task has survived", async () => {
    const { cluster, page } = current();
    const greedy = "service exec store_web dd if=/dev/zero of=/dev/null bs=200M count=1";
    await assert.rejects(skep(cluster.first, ...greedy.split(" ")));
    await visit(page, "services/store_web?last=5m");
    await see("Failures", /OOM kills: \d/);
    await chart("OOM kills").waitFor();
  });

  it("begins the page of a broken stack with its problems", async () => {
    const { page, look } = current();
    await visit(page, "stacks/mail");
    await see("Needs attention", "service mailer");
    await page.getByText("0 of 1 healthy").waitFor();
    await look("stack-broken");
    await visit(page, "services/mailer");
    await card("Tasks").waitFor();
    await see("Needs attention", "service mailer");
  });

  it("filters the timeline by kind", async () => {
    const { page } = current();
    await visit(page, "timeline");
    await page.getByRole("button", { name: "release", exact: true }).click();
    await page.getByRole("button", { name: "release", pressed: true }).waitFor();
    const kinds = await page.locator(".timeline .status").allTextContents();
    assert.deepEqual([...new Set(kinds)], ["release"]);
  });
}
