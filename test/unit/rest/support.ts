import { silentLogger } from "../../../src/base/log.ts";
import { RestApp } from "../../../src/rest/app.ts";
import { RestServer } from "../../../src/rest/server.ts";
import { FakeBackend } from "../../support/fakes/fake-backend.ts";
import { FakeClock } from "../../support/fakes/fake-clock.ts";
import { type InjectRequest, type InjectResponse, inject } from "../../support/fakes/inject.ts";
import { seededRandom } from "../../support/seeded-random.ts";

export interface RestBench {
  readonly backend: FakeBackend;
  readonly clock: FakeClock;
  readonly app: RestApp;
  request(
    method: string,
    path: string,
    body?: unknown,
    options?: Partial<InjectRequest>,
  ): Promise<InjectResponse>;
}

/** Creates a RestApp with a fake backend that is a manager. */
export function restBench(): RestBench {
  const clock = new FakeClock();
  const random = seededRandom(1);
  const backend = new FakeBackend({ clock, random });
  const app = new RestApp({ backend, clock, random, log: silentLogger });
  return {
    backend,
    clock,
    app,
    request: (method, path, body, options) =>
      inject(app, { method, path, ...(body === undefined ? {} : { body }), ...options }),
  };
}

/** Serves the API of a new `restBench` on a unix socket. */
export async function serveFakeBackend(path: string) {
  const { app, backend, clock } = restBench();
  const server = new RestServer({ app, clock, log: silentLogger });
  await server.listen({ kind: "unix", path });
  return { server, backend };
}
