import { errorMessage } from "../../../../../base/errors.ts";
import { certificatesOf, trustedPem } from "../../../../../ca/x509/trust.ts";
import type { AccountBinding } from "../../../../../gen/skep/AccountBinding.ts";
import type { Acme } from "../../../../../gen/skep/Acme.ts";
import type { AcmeSpec } from "../../../../../gen/skep/AcmeSpec.ts";
import { invalid } from "../../../../../model/common-checks.ts";
import { AccountKey } from "./account-key.ts";

const urlCharsMax = 1024;
const emailCharsMax = 254;
const caCharsMax = 64 * 1024;

/**
 * Computes the new ACME settings from a user's request. The account key is preserved, so that the nodes' HTTP-01
 * responses stay valid. `newKey` is only used on first setup, or when the external account binding changes, which
 * requires a new account. Throws INVALID_ARGUMENT.
 */
export function nextAcmeSettings(
  current: Acme | null | undefined,
  request: {
    readonly spec: AcmeSpec;
    readonly agreesToTerms: boolean;
    readonly binding?: AccountBinding | null;
  },
  newKey: string,
): Acme {
  const spec = validateSpec(request.spec);
  if (!request.agreesToTerms && current?.spec?.directory !== spec.directory) {
    throw invalid(
      "--agree-terms",
      `${new URL(spec.directory).host} signs only for those who agree to its terms of service: read them, and add this flag`,
    );
  }
  const currentBinding = current?.spec?.directory === spec.directory ? current.binding : undefined;
  const binding = request.binding ? validateBinding(request.binding) : currentBinding;
  const isRebound = binding && binding.keyId !== currentBinding?.keyId;
  const accountKey = current && !isRebound ? current.accountKey : newKey;
  const { thumbprint } = new AccountKey(accountKey);
  return {
    spec,
    accountKey,
    thumbprint,
    // An empty URL makes the leader register the account again. `setback` is the account's backoff state.
    accountUrl: "",
    termsUrl: "",
    setback: null,
    ...(binding && { binding }),
  };
}

/** Returns undefined for an empty binding, which removes the current one. A key ID must be printable ASCII. */
function validateBinding({ keyId, key }: AccountBinding): AccountBinding | undefined {
  if (keyId === "" && key === "") return undefined;
  if (!/^[!-~]{1,256}$/.test(keyId))
    throw invalid("--eab-kid", "give the key ID that the authority has shown you");
  if (!/^[\w+/-]{16,1024}={0,2}$/.test(key)) {
    throw invalid("--eab-key-file", "give a file with only the authority's HMAC key, in base64");
  }
  return { keyId, key };
}

function validateSpec(spec: AcmeSpec): AcmeSpec {
  const { directory, email } = spec;
  const isHttpsUrl = directory.length <= urlCharsMax && /^https:\/\/[!-~]+$/i.test(directory);
  const url = isHttpsUrl && URL.canParse(directory) ? new URL(directory) : undefined;
  if (url === undefined || url.username !== "" || url.password !== "") {
    throw invalid(
      "--directory",
      "give the HTTPS URL of an ACME directory, without a user, such as https://ca.example.com/acme/directory",
    );
  }
  const isValidEmail =
    email.length <= emailCharsMax && /^[\w.+'=~-]+@[\w-]+(\.[\w-]+)+$/.test(email);
  if (email !== "" && !isValidEmail) {
    throw invalid("--email", "give one address, such as admin@example.com");
  }
  return { ...spec, directory: url.href, ca: spec.ca === "" ? "" : rootsOf(spec.ca) };
}

// Extracts only the certificates, so that a private key in the same file is never stored or displayed.
function rootsOf(text: string): string {
  const remedy = "give the root certificate of the authority's server, as PEM";
  try {
    if (text.length <= caCharsMax && certificatesOf(text).length > 0) return trustedPem(text);
  } catch (cause) {
    throw invalid("--ca", `${remedy} (${errorMessage(cause)})`, cause);
  }
  throw invalid("--ca", remedy);
}
