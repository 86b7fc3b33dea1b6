/** What the user learns from one operation, with its preview if it has one. */
export interface Outcome {
  readonly hasFailed: boolean;
  /** The names of the findings that it asks the user to accept. */
  readonly findings: readonly string[];
  /** They include the texts of all findings. */
  readonly warnings: readonly string[];
  /** Why it has failed, unless the findings say so. */
  readonly error: string;
}

export type Request =
  | { readonly kind: "deploy"; readonly text: string }
  | { readonly kind: "rollback"; readonly to: number }
  | { readonly kind: "scale"; readonly service: string; readonly replicas: number }
  | { readonly kind: "image"; readonly service: string; readonly image: string }
  | { readonly kind: "restart" | "service rollback"; readonly service: string }
  | { readonly kind: "drain" | "activate"; readonly node: string }
  | { readonly kind: "remove" };

/** The CLI, or the console. */
export interface Client {
  send(request: Request, accept: readonly string[]): Promise<Outcome>;
  close(): void;
}
