// Recognizes generated files by name. Git ignores them, as it does private files such as `.env`, but every checkout can
// regenerate them.

/** Where deploys keep their own records in a project. It is never uploaded. */
export const cacheFolderName = ".skep_cache";

/** Matches caches, logs and temporary files that editors, interpreters and test runs leave behind. */
export function isToolLeftover(name: string): boolean {
  return /^(__pycache__|coverage|\.(DS_Store|idea|vscode|tox|cache|turbo|gradle|terraform|\w+_cache))$|\.(pyc|log|sw[op])$|~$/.test(
    name,
  );
}

/** The folders into which package managers install. */
export function isDependencyFolder(name: string): boolean {
  return /^(node_modules|bower_components|vendor|\.?venv)$/.test(name);
}

/** The folders that a compiler, bundler or package manager writes as a whole. */
export function isBuildOutput(name: string): boolean {
  return (
    isDependencyFolder(name) ||
    /^(dist|build|out|target|public|static|assets|_site|\.(next|nuxt|output))$/.test(name)
  );
}
