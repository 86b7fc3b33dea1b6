import assert from "node:assert/strict";
import type { IncomingMessage } from "node:http";
import { apiError } from "../../../src/client/connection/response-error.ts";
import { ignoreUnknownRoute, isNotFound } from "../../../src/client/routes/api-error.ts";

function notFound(message: string, reason?: string): Error {
  const response = { statusCode: 404, headers: { "skep-reason": reason } };
  return apiError(response as unknown as IncomingMessage, Buffer.from(JSON.stringify({ message })));
}

describe("a response with status 404", () => {
  const rows = [
    {
      name: "from dockerd, for one of Skep's routes, says that the request needs skepd",
      given: notFound("page not found"),
      want: { message: /^this daemon is not Skep's/, isNotFound: false },
    },
    {
      name: "from skepd, for an unknown route, points to the versions",
      given: notFound("page not found", "unknown-route"),
      want: { message: /use the same version for skep and skepd$/, isNotFound: false },
    },
    {
      name: "for a missing object keeps its message",
      given: notFound("service web not found"),
      want: { message: /^service web not found$/, isNotFound: true },
    },
  ];
  for (const { name, given, want } of rows) {
    it(name, () => {
      assert.match(given.message, want.message);
      assert.equal(isNotFound(given), want.isNotFound);
      if (want.isNotFound) assert.throws(() => ignoreUnknownRoute(given), given);
      else assert.equal(ignoreUnknownRoute(given), undefined);
    });
  }
});
