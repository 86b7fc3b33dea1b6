/**
 * The navigation, from the manual's index. Each heading is a section, with the links of its table. If a row's first cell
 * has no link, it is the title of a group. Otherwise the other cells only describe the pages.
 */
export function sidebarOf(index) {
  return index
    .split(/^## /m)
    .slice(1)
    .map((section) => {
      const [text, ...lines] = section.split("\n");
      return { text, items: lines.filter((line) => line.startsWith("|")).flatMap(itemsOfRow) };
    });
}

function itemsOfRow(row) {
  const [, firstCell] = row.split("|");
  const pages = linksOf(firstCell);
  if (pages.length > 0) return pages;
  const items = linksOf(row);
  return items.length > 0 ? [{ text: capitalize(firstCell.trim()), collapsed: true, items }] : [];
}

function linksOf(markdown) {
  return Array.from(markdown.matchAll(/\[([^\]]+)\]\(([^)]+)\)/g), ([, text, link]) => ({
    text: capitalize(text).replaceAll("`", ""),
    link: link.replace(/index\.md$/, ""),
  }));
}

function capitalize(text) {
  return text.charAt(0).toUpperCase() + text.slice(1);
}
