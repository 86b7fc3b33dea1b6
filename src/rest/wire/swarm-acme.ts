/** The ACME setting of a swarm. */
export interface AcmeSpecJson {
  /** The URL of the authority's directory. */
  Directory: string;
  Email?: string;
  /** The roots of a private authority's HTTPS server, as PEM. */
  CA?: string;
  SkipNameCheck?: boolean;
}

/** The body of POST /swarm/acme. */
export interface AcmeSetJson extends AcmeSpecJson {
  /** Needed unless the directory stays the same. */
  AgreeTerms?: boolean;
}

/** The response of GET and POST /swarm/acme, and of POST /swarm/acme/retry. */
export interface AcmeJson {
  /** Null while ACME is off. */
  Spec: Required<AcmeSpecJson> | null;
  /** "" until the authority has confirmed the account. */
  Account: string;
  Terms: string;
  /** Why nothing can be ordered now, or "". */
  Error: string;
  /** The next attempt after an error, as RFC 3339. */
  RetryAt?: string;
}

/** The response of GET /swarm/site-ca and of POST /swarm/site-ca/rotate. */
export interface SiteCaJson {
  /** The root, as PEM. */
  Certificate: string;
}
