/** A change of the number of replicas that the autoscaler has made. */
export interface AutoscaleChangeJson {
  /** RFC 3339 */
  At: string;
  From: number;
  To: number;
  /** Such as "cpu is 98% of the limit (target 70%)". */
  Reason: string;
}

/** The state of an autoscaled service. It is read-only: clients set the policy by the label `skep.autoscale`. */
export interface AutoscaleJson {
  /** The value of the label, such as "min=2,max=20,cpu=70". */
  Policy: string;
  Min: number;
  Max: number;
  /** Why the service has its number of replicas now. It changes every few seconds, without an event. */
  Reason: string;
  /** The last ten changes, newest first. */
  Changes: AutoscaleChangeJson[];
}
