import type { Page } from "playwright-core";
import { visit } from "./test-browser.ts";

// What a user does in the console's pages. Each step waits until the page shows its result.

export function see(page: Page, text: string | RegExp): Promise<void> {
  return page.getByText(text).first().waitFor();
}

export function seeRow(page: Page, name: string | RegExp): Promise<void> {
  return page.getByRole("row", { name }).first().waitFor();
}

export function press(page: Page, name: string): Promise<void> {
  return page.getByRole("button", { name, exact: true }).first().click();
}

/** Submits the open dialog, and waits until it has closed. */
export async function submitDialog(page: Page): Promise<void> {
  await page.locator("dialog [type=submit]").click();
  await page.locator("dialog").waitFor({ state: "detached" });
}

/** Opens the editor for a new stack, and fills it in. */
export async function draftStack(page: Page, name: string, text: string): Promise<void> {
  await visit(page, "stacks");
  await page.getByText("New stack").click();
  await page.getByLabel("Name of the stack").fill(name);
  await page.getByLabel("YAML", { exact: true }).fill(text);
}

/** Opens the editor of a running stack, and applies `edit` to its compose file. */
export async function editStack(
  page: Page,
  name: string,
  edit = (text: string) => text,
): Promise<void> {
  await visit(page, `stacks/${name}`);
  await press(page, "Show and edit");
  const editor = page.getByLabel("YAML", { exact: true });
  await editor.fill(edit(await editor.inputValue()));
}

/** Previews the editor's draft, and waits for `text` in the preview. */
export async function preview(page: Page, text: string | RegExp): Promise<void> {
  await press(page, "Preview");
  await see(page, text);
}

export function startDeploy(page: Page): Promise<void> {
  return press(page, "Deploy");
}

export function seeDeployed(page: Page, stack: string): Promise<void> {
  return see(page, `Stack ${stack} is deployed.`);
}

/** Deploys the draft that has been previewed. */
export async function deploy(page: Page, stack: string): Promise<void> {
  await startDeploy(page);
  await seeDeployed(page, stack);
}

/** Uses "Change image" on a service's page. */
export async function changeImage(page: Page, service: string, image: string): Promise<void> {
  await visit(page, `services/${service}`);
  await press(page, "Change image");
  await page.getByRole("textbox", { name: "Image" }).fill(image);
  await submitDialog(page);
}

export async function restart(page: Page, service: string): Promise<void> {
  await visit(page, `services/${service}`);
  await press(page, "Restart");
  await submitDialog(page);
}
