import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

/** The links of a built site to anchors that do not exist. VitePress checks only the part before the "#". */
export function deadAnchors(folder) {
  const pages = new Map(
    readdirSync(folder, { recursive: true })
      .filter((path) => path.endsWith(".html"))
      .map((path) => [`/${path}`, readFileSync(join(folder, path), "utf8")]),
  );
  return [...pages].flatMap(([page, html]) =>
    Array.from(html.matchAll(/<a [^>]*?href="([^":#]*#[^"]+)"/g), ([, link]) => ({ page, link })).filter(({ link }) => {
      const { pathname, hash } = new URL(link, `file://${page}`);
      const target = pages.get(pathname.replace(/\/$/, "/index.html"));
      return !target?.includes(` id="${decodeURIComponent(hash.slice(1))}"`);
    }),
  );
}
