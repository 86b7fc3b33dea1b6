interface Props {
  readonly checked: boolean;
  readonly onChange: (checked: boolean) => void;
}

/** The checkbox of a rollback that does what `--restore-values` does. */
export function RestoreValues({ checked, onChange }: Props) {
  return (
    <p>
      <label>
        <input
          type="checkbox"
          checked={checked}
          onChange={(event) => onChange(event.currentTarget.checked)}
        />{" "}
        Also restore the earlier secrets and stored variables. Otherwise today's stay.
      </label>
    </p>
  );
}
