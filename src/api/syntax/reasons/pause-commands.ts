/** The commands with which a person ends the pause of a service at `revision`. `target` is a revision to go back to. */
export function pauseCommands(name: string, revision: number, target: number | undefined): string {
  const resume = `to complete it, run \`skep service resume ${name} --if-revision ${revision}\``;
  return target === undefined
    ? resume
    : `${resume}; to go back, run \`skep service rollback ${name} --to ${target} --if-revision ${revision}\``;
}
