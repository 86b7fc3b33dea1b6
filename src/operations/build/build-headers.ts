import { buildSecretsHeader } from "../../api/wire/build.ts";
import { checkFileSize } from "../../base/flag-file.ts";
import { allCredentialsHeaders } from "../../client/connection/registry-auth.ts";

/** Limit on the total size of all secrets, which are sent in a request header. */
export const secretBytesMax = 500 * 1024;

/** The headers of POST /build, with the secrets and the stored credentials. Throws INVALID_ARGUMENT. */
export async function secretsHeaders(
  secrets: readonly (readonly [id: string, content: Buffer])[],
): Promise<Record<string, string>> {
  const bytes = secrets.reduce((sum, [, content]) => sum + content.length, 0);
  checkFileSize(bytes, "the content of all secrets", secretBytesMax);
  const encoded = secrets.map(([id, content]) => [id, content.toString("base64")]);
  return {
    "Content-Type": "application/x-tar",
    [buildSecretsHeader]: JSON.stringify(Object.fromEntries(encoded)),
    ...(await allCredentialsHeaders()),
  };
}
