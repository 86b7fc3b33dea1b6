import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page, Request } from "playwright-core";
import type { ClusterVolumeJson } from "../../../../src/api/wire/cluster-volume.ts";
import { must } from "../../../../src/base/assert.ts";
import { createScriptService, scriptImage } from "../../../support/cluster/script-service.ts";
import {
  getJson,
  serviceOf,
  skep,
  type TestCluster,
} from "../../../support/cluster/test-cluster.ts";
import { assertAccessible, phone, visit } from "../../../support/console/test-browser.ts";
import { until } from "../../../support/until.ts";
import { firstVersion, storeDeploy } from "./store-stack.ts";
import { thePast } from "./the-past.ts";

interface Visit {
  readonly cluster: TestCluster;
  readonly page: Page;
  assertAccessibleTwice(name: string): Promise<void>;
  /** Replaces the console and its page by those of a user of the access file. */
  becomeUser(user: string): Promise<Page>;
}

/** The cases about releases, routes, backups, events and a service's settings. Each goes on from the previous one. */
export function dailyWork(current: () => Visit): void {
  let cluster: TestCluster;
  let page: Page;
  const see = (text: string | RegExp) => page.getByText(text).first().waitFor();
  const row = (name: string | RegExp) => page.getByRole("row", { name }).first().waitFor();
  const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
  // Each check is costly, so the second window is only for the pictures.
  const look = async (name: string) => {
    if (process.env["SKEP_TEST_SCREENSHOTS"]) return await current().assertAccessibleTwice(name);
    const size = must(page.viewportSize(), "the window");
    await page.setViewportSize(phone);
    await assertAccessible(page, name);
    await page.setViewportSize(size);
  };
  const webTask = async () => (await serviceOf(cluster.first, "store_web")).Spec.TaskTemplate;
  const deploy = (change: object, ...flags: string[]) =>
    skep(cluster.first, ...storeDeploy(cluster.first, { ...firstVersion, ...change }), ...flags);
  const confirm = async () => {
    await page.locator("dialog [type=submit]").click();
    await page.locator("dialog").waitFor({ state: "detached" });
  };

  describe("in daily work", () => {
    before(async () => {
      ({ cluster, page } = current());
      await deploy({});
    });

    it("shows a service's settings as text, and its limits in the curves", async () => {
      await visit(page, "services/store_web");
      const environment = page.getByRole("region", { name: "Environment" });
      await environment.getByText("(hidden)").first().waitFor();
      assert.doesNotMatch(await page.content(), /sale/);
      await press("Show values");
      await environment.getByText("<b>sale</b>").waitFor();
      await see(/PGPASSWORD\s*from the secret store_password/);
      await row("/run/secrets/password secret store_password 0444");
      await row("/tmp tmpfs 16MiB");
      await see("limit 16MiB");
      await see("limit 50%");
      assert.doesNotMatch(await page.content(), /hunter2/);
      await look("service-settings");
    });

    it("shows the diff of a release in the units of a compose file", async () => {
      assert.match(
        await deploy({ grace: "1m30s", mode: "0400" }),
        /stop_grace_period: 30s -> 1m30s/,
      );
      await visit(page, "releases/store/2");
      await see("stop_grace_period: 30s -> 1m30s");
      await see("secrets[password].mode: 0444 -> 0400");
      await page.getByLabel("Compared with").selectOption("an empty stack");
      await see("+ service store_web");
    });

    it("follows a deploy, and undoes it", async () => {
      await deploy({ migration: "sleep 1000" }, "--detach");
      await visit(page, "releases/store/3");
      await row(/store_migrate update 0 of 1 ready/);
      await row(/store_web update waiting/);
      await press("Undo");
      await confirm();
      await see("it was cancelled by");
      await page.getByText("failed", { exact: true }).first().waitFor();
    });

    it("shows why a release has failed, and rolls back to an earlier one", async () => {
      const migration = "echo 'ERROR: column <i>price</i> exists' >&2; exit 1";
      await assert.rejects(deploy({ migration }), /release 4 of stack store failed/);
      await visit(page, "releases/store/4");
      await page.getByRole("region", { name: "Failure" }).getByText("<i>price</i>").waitFor();
      await look("release-failed");
      await visit(page, "releases");
      await row("store 2 serving");
      await look("releases");
      await press("Roll back to 1");
      await see("stop_grace_period: 1m30s -> 30s");
      await confirm();
      await see("Release 5 of store");
      await page.getByText("serving", { exact: true }).waitFor();
      assert.equal((await webTask()).ContainerSpec?.StopGracePeriod, 30e9);
    });

    it("lists routes with their certificates", async () => {
      await visit(page, "routes");
      await row(/^store.example.com serving store_web:80 1 swarm's CA/);
      await row(/^\*.store.example.com\/api .*sticky/);
      await look("routes");
    });

    it("restarts a service, and changes its image only to one that exists", async () => {
      await visit(page, "services/store_web");
      await press("Restart");
      await confirm();
      assert.equal((await webTask()).ForceUpdate, 1);
      await press("Change image");
      const image = page.getByRole("textbox", { name: "Image" });
      for (const [text, error] of [
        ["../swarm?", "is not the name of an image"],
        ["127.0.0.1:1/web:2", "Nothing was changed"],
      ] as const) {
        await image.fill(text);
        await page.keyboard.press("Enter");
        await see(error);
      }
      await skep(cluster.first, "image", "tag", scriptImage.tag, "skep-script:2");
      await image.fill("skep-script:2");
      await confirm();
      assert.match((await webTask()).ContainerSpec?.Image ?? "", /^skep-script:2@sha256:/);
    });

    it("shows a new failure with its last lines, and in the timeline at its former address", async () => {
      await visit(page, "events");
      const timeline = page.locator(".timeline li:has(time[datetime])");
      await timeline
        .getByText(/release 1/i)
        .first()
        .waitFor();
      await createScriptService(cluster.first, "mailer", "echo '<u>no</u> smtp host'; exit 7", {
        Labels: { "com.docker.stack.namespace": "mail" },
      });
      await timeline
        .getByText(/mailer.1.*exit \(7\)/)
        .first()
        .waitFor();
      await look("timeline");
      await visit(page, "services/mailer");
      const failures = page.getByRole("region", { name: "Failures" });
      await failures.getByText(/exit \(7\)/).click();
      await failures.getByText("<u>no</u> smtp host").waitFor();
      await look("service-failures");
    });

    it("backs a volume up and restores it, and reads the repository only for a change", async () => {
      const { first } = cluster;
      await visit(page, "volumes/store_data");
      await see("the swarm has no repository for backups");
      await visit(page, "volumes");
      const [password, folder] = ["password", "repository"].map((name) =>
        join(first.host.stateDir, name),
      ) as [string, string];
      writeFileSync(password, "password");
      await skep(first, "secret", "create", "restic", password);
      await skep(first, "swarm", "repository", "set", folder, "--password-secret=restic");
      // The problem about the missing repository may still be shown, and links to the volume too.
      await page
        .getByRole("table", { name: "Volumes" })
        .getByRole("link", { name: "store_data" })
        .click();
      await see("The volume has no backups yet.");
      await press("Back up now");
      await confirm();
      await page.getByRole("table", { name: "Backups" }).waitFor();
      await look("volume");
      await press("Restore");
      await see("store_data, which restarts store_");
      await confirm();
      await until("the former data as a stale copy", 90_000, async () => {
        const [volume] = await getJson<ClusterVolumeJson[]>(first, "/swarm/volumes/store_data");
        return must(volume, "the volume").StaleCopies.some(({ Aside }) => Aside);
      });
      const asked = await requestsUntil(/store_data\/backup$/, 2);
      assert.deepEqual(
        [...new Set(asked)]
          .filter((path) => !/(curves|journal|problems|whoami)$/.test(path))
          .sort((a, b) => a.localeCompare(b)),
        ["/api/swarm/volumes/store_data", "/api/swarm/volumes/store_data/backup"],
      );
    });

    thePast(() => ({ cluster, page, look }));

    it("shows the deployer of another stack nothing of this one", async () => {
      page = await current().becomeUser("ci");
      for (const [path, text] of [
        ["releases", "There are no releases yet"],
        ["releases/store/2", 'ci lacks the right "read=store"'],
        ["routes", "There are no routes yet"],
        ["stacks/store", 'ci lacks the right "read=store"'],
        ["volumes/store_data", "ci lacks the right"],
        ["services/store_web", "There is no service store_web"],
      ] as const) {
        await visit(page, path);
        await see(text);
      }
      await visit(page, "timeline");
      await page.locator(".timeline").or(page.getByText("Nothing is recorded")).waitFor();
      assert.doesNotMatch(await page.content(), /store|mailer/);
    });

    for (const user of ["storekeeper", "bob"]) {
      it(`shows ${user} the stack's page without a refusal`, async () => {
        page = await current().becomeUser(user);
        await visit(page, "stacks/store");
        for (const text of ["API_KEY", "Rollback to 1", "Next: Feb", "migrated"]) await see(text);
        for (const part of ["canvas", ".timeline"]) await page.locator(part).first().waitFor();
        assert.deepEqual(await page.getByRole("alert").allInnerTexts(), []);
      });
    }
  });

  /** The paths that the page asks for until it has asked `count` times for one that matches. */
  async function requestsUntil(pattern: RegExp, count: number): Promise<string[]> {
    const paths: string[] = [];
    const note = (request: Request) => paths.push(new URL(request.url()).pathname);
    page.on("request", note);
    await until("the requests", 60_000, () => {
      return paths.filter((path) => pattern.test(path)).length >= count;
    });
    page.off("request", note);
    return paths;
  }
}
