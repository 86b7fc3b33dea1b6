/**
 * Gives this process exactly these variables, and returns the function that brings the former ones back. An assignment
 * to `process.env` would not reach the child processes.
 */
export function replaceEnvironment(wanted: NodeJS.ProcessEnv): () => void {
  const [former, next] = [{ ...process.env }, { ...wanted }];
  for (const name of Object.keys(former)) delete process.env[name];
  Object.assign(process.env, next);
  return () => void replaceEnvironment(former);
}
