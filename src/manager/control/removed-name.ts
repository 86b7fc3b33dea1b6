interface Named<Spec> {
  readonly id: string;
  readonly spec: Spec;
}

interface HasAnnotations {
  readonly annotations: { name: string; labels: Record<string, string> } | null;
}

/**
 * The spec of an object that is being removed, with a changed name. So the old name can be used again immediately, as
 * in Swarm.
 */
export function withFreedName<Spec extends HasAnnotations | null>(object: Named<Spec>): Spec {
  const { spec } = object;
  if (!spec?.annotations) return spec;
  const name = `${spec.annotations.name}.removed.${object.id}`;
  return { ...spec, annotations: { ...spec.annotations, name } };
}
