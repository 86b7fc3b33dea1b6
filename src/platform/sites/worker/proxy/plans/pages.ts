import { createHash } from "node:crypto";

export const defaultMaintenancePage = `<!doctype html>
<html lang="en">
<meta name="viewport" content="width=device-width">
<title>Down for maintenance</title>
<body style="font-family: system-ui, sans-serif; text-align: center; margin: 20vh 1em">
<h1>Down for maintenance</h1>
<p>This site will be back soon.</p>
`;

/**
 * The HAProxy arguments for a 503 response with this page. Escapes all non-alphanumerics to prevent config injection.
 */
export function pageResponse(html: string): string {
  const escaped = html.replace(/[^A-Za-z0-9]+/g, (run) =>
    Buffer.from(run).toString("hex").replace(/../g, "\\x$&"),
  );
  return `status 503 content-type "text/html; charset=utf-8" hdr Cache-Control no-store string ${escaped}`;
}

/** A hash of the text, for use in maps and keys. */
export function keyOfText(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 32);
}
