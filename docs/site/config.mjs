import { readFileSync } from "node:fs";
import { join } from "node:path";
import { search } from "./search.mjs";
import { sidebarOf } from "./sidebar.mjs";

const index = readFileSync(join(process.env.SKEP_SITE_PAGES, "index.md"), "utf8");

export default {
  title: "Skep",
  description: "The manual of Skep, a cluster manager like Docker Swarm",
  // Without an icon, browsers ask for /favicon.ico.
  head: [["link", { rel: "icon", href: "data:," }]],
  // Otherwise each page contains the whole configuration.
  metaChunk: true,
  themeConfig: { sidebar: sidebarOf(index), outline: [2, 3], search },
  // The pages are written for GitHub, so VitePress's additions to Markdown are off.
  markdown: {
    html: false,
    attrs: { disable: true },
    anchor: { slugify: gitHubAnchor },
    config: (markdown) => markdown.disable("emoji").core.ruler.push("literal-braces", keepBraces),
  },
  // The search index is one large chunk, which is loaded with the first search.
  vite: { build: { chunkSizeWarningLimit: 4096 } },
};

function gitHubAnchor(heading) {
  return heading
    .toLowerCase()
    .replace(/[^\w -]/g, "")
    .replaceAll(" ", "-");
}

// Vue would evaluate a Go template such as {{.ID}}, except in an element with v-pre.
function keepBraces({ tokens, inlineMode, Token }) {
  if (inlineMode) return;
  const html = (content) => Object.assign(new Token("html_block", "", 0), { content });
  tokens.unshift(html("<div v-pre>\n"));
  tokens.push(html("</div>\n"));
}
