// Not all that git ignores is private. These names tell what programs have made, which each checkout makes anew.

/** What editors, interpreters and test runs leave behind. */
export function isLitter(name: string): boolean {
  return /^(__pycache__|coverage|\.(DS_Store|idea|vscode|tox|cache|turbo|gradle|terraform|\w+_cache))$|\.(pyc|log|sw[op])$|~$/.test(
    name,
  );
}

/** The folders into which package managers install. */
export function isInstalled(name: string): boolean {
  return /^(node_modules|bower_components|vendor|\.?venv)$/.test(name);
}

/** The folders that a compiler, bundler or package manager writes as a whole. */
export function isOutput(name: string): boolean {
  return (
    isInstalled(name) ||
    /^(dist|build|out|target|public|static|assets|_site|\.(next|nuxt|output))$/.test(name)
  );
}
