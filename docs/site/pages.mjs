import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join, posix } from "node:path";

/** Pages outside docs/ that belong to the site too. */
const otherPages = ["CONTRIBUTING.md", "CHANGELOG.md", "examples/shop/README.md", "examples/monitoring/README.md"];

// Code is matched too, so that what looks like a link in it stays as it is.
const codeOrLink = /^ *```[\s\S]*?^ *```|`[^`]+`|\[((?:`[^`]+`|[^[\]`])*)\]\(([^)\s]+)\)/gm;

/**
 * Copies the manual into `folder`, with links that work there. A link to another file of the repository becomes its text
 * and the file's path. Returns the links to files that do not exist.
 */
export function copyPages(repository, folder) {
  const exists = (path) => existsSync(join(repository, path));
  const files = [...filesBelow(repository, "docs"), ...otherPages.filter(exists)];
  const deadLinks = [];

  function convertLink(page, text, link) {
    if (/^([a-z]+:|#)/.test(link)) return `[${text}](${link})`;
    const [, file, anchor] = link.match(/^([^#]*)(.*)$/);
    const target = posix.join(posix.dirname(page), file).replace(/\/$/, "");
    const shown = [target, `${target}/README.md`].find((path) => files.includes(path));
    if (shown !== undefined) return `[${text}](/${sitePath(shown)}${anchor})`;
    if (!exists(target)) deadLinks.push({ page, link });
    return target.endsWith(text.replaceAll("`", "")) ? `\`${target}\`` : `${text} (\`${target}\`)`;
  }

  for (const file of files) {
    const copy = join(folder, sitePath(file));
    mkdirSync(dirname(copy), { recursive: true });
    if (!file.endsWith(".md")) {
      copyFileSync(join(repository, file), copy);
      continue;
    }
    const markdown = readFileSync(join(repository, file), "utf8")
      .replace(/^<!--.*-->\n/, "")
      .replace(codeOrLink, (code, text, link) => (link === undefined ? code : convertLink(file, text, link)));
    writeFileSync(copy, markdown);
  }
  return deadLinks;
}

function sitePath(file) {
  return file.replace(/^docs\//, "").replace(/README\.md$/, "index.md");
}

function filesBelow(repository, folder) {
  return readdirSync(join(repository, folder), { withFileTypes: true }).flatMap((entry) => {
    const path = `${folder}/${entry.name}`;
    if (path === "docs/site") return [];
    return entry.isDirectory() ? filesBelow(repository, path) : [path];
  });
}
