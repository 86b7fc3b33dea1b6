interface Poll {
  readonly value: unknown;
  readonly error: string | undefined;
}

/** What the user must know about failed polls. `allowedError` is from the check of single actions. */
export function staleNotes(problems: Poll, rights: Poll, allowedError?: string): string[] {
  const note = (subject: string, { value, error }: Poll, ifUnknown: string, ifStale: string) =>
    error === undefined
      ? []
      : [`${subject} cannot be read, so ${value === undefined ? ifUnknown : ifStale}: ${error}`];
  return [
    ...note("The problems", problems, "none are shown", "the last known ones are shown"),
    ...note(
      "Your rights",
      { value: rights.value, error: rights.error ?? allowedError },
      "no actions are offered",
      "only the actions that they last allowed are offered",
    ),
  ];
}
