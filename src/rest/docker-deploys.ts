import { IncomingMessage } from "node:http";
import { stackLabel } from "../api/syntax/stack-label.ts";
import type { CreateServiceRequest } from "../gen/skep/CreateServiceRequest.ts";

interface Request {
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly query: URLSearchParams;
  readonly body: unknown;
}

/** A connection that writes more services no longer counts as a deploy. */
const servicesMax = 1_000;

/**
 * Recognizes the requests of one `docker stack deploy`. On one connection it lists the services of its stack, and then
 * creates or updates each service of its files, changed or not.
 */
export class DockerDeploys {
  readonly #written = new WeakMap<object, string[]>();

  noteListing(request: Request): void {
    const isDocker = request.headers["user-agent"]?.startsWith("Docker-Client") === true;
    if (isDocker && request.query.get("filters")?.includes(`${stackLabel}=`))
      this.#written.set(connectionOf(request), []);
  }

  noteWrite(request: Request, serviceId: string): void {
    const count = this.#written.get(connectionOf(request))?.push(serviceId) ?? 0;
    if (count > servicesMax) this.#written.delete(connectionOf(request));
  }

  /** What the leader is told with a request that writes a service. */
  of(request: Request): Pick<CreateServiceRequest, "dockerDeploy"> {
    const ids = this.#written.get(connectionOf(request));
    return ids === undefined ? {} : { dockerDeploy: { serviceIds: [...ids] } };
  }
}

function connectionOf(request: Request): object {
  return (request.body instanceof IncomingMessage && request.body.socket) || request;
}
