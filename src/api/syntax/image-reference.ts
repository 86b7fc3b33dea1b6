/** Pure: an image reference without the defaults, which are Docker Hub and the tag "latest". */
export function shortReference(text: string): string {
  return text.replace(/^((index\.)?docker\.io\/)?(library\/)?/, "").replace(/:latest(?=@|$)/, "");
}
