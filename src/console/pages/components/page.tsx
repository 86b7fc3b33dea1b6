import type { ComponentChildren } from "preact";
import { useEffect } from "preact/hooks";

interface Props {
  readonly title: string;
  readonly actions?: ComponentChildren;
  readonly children?: ComponentChildren;
}

/** The layout of every page. Also sets the document title. */
export function Page(props: Props & { readonly subtitle?: ComponentChildren }) {
  useEffect(() => {
    document.title = `${props.title} · Skep`;
  }, [props.title]);
  return (
    <>
      <div class="heading">
        <div>
          <h1>{props.title}</h1>
          {props.subtitle && <div class="row muted">{props.subtitle}</div>}
        </div>
        <div class="row">{props.actions}</div>
      </div>
      {props.children}
    </>
  );
}

export function Card({ title, actions, children }: Props) {
  return (
    <section class="card" aria-label={title}>
      <div class="heading">
        <h2>{title}</h2>
        <div class="row">{actions}</div>
      </div>
      {children}
    </section>
  );
}

/** An empty-state message. */
export function Empty({ children }: Pick<Props, "children">) {
  return <p class="empty">{children}</p>;
}

/** Shows an error, if there is one. */
export function ErrorNotice({ error }: { readonly error: string | undefined }) {
  if (error === undefined) return null;
  return (
    <p class="notice bad" role="alert">
      {error}
    </p>
  );
}

/** A list of names and values. Empty values are omitted. */
export function PropertyList({
  properties,
}: {
  readonly properties: Readonly<Record<string, ComponentChildren>>;
}) {
  const known = Object.entries(properties).filter(([, value]) => value || value === 0);
  return (
    <dl class="facts">
      {known.map(([name, value]) => (
        <div key={name}>
          <dt>{name}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
