import { href } from "../navigation/location.ts";
import { useCluster } from "../state/live.ts";

/** A name, which is a link if such a service exists. */
export function ServiceLink({ name }: { readonly name: string }) {
  const exists = [...useCluster().services.values()].some(({ Spec }) => Spec.Name === name);
  return exists ? <a href={href("services", name)}>{name}</a> : <span>{name}</span>;
}
