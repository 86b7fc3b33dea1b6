import { stackLabel } from "../../api/syntax/stack-label.ts";
import { specName } from "../../model/object-name.ts";
import { declaredOwnerOf } from "../../model/volumes/owner.ts";
import { findContainer } from "../find-container.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import type { CallerPermissions } from "./permissions.ts";
import { missingRightsError, Refusal, type RequiredRight } from "./refusal.ts";
import { groupOf, scopeAt } from "./route-levels.ts";
import { type Annotated, stackOf } from "./stack/deployer.ts";

const anyStack = "STACK";

/** Refuses a user whose rights give nothing of a route. It is thrown before the request's stack is known. */
export class RouteRefusal extends Refusal {
  readonly #user: string;
  readonly #permissions: CallerPermissions;
  readonly #route: Route;

  constructor(user: string, permissions: CallerPermissions, route: Route) {
    super(`${user} lacks a right`);
    this.#user = user;
    this.#permissions = permissions;
    this.#route = route;
    this.message = this.#forStack(anyStack).message;
  }

  /** Returns a refusal that names the request's stack. It is looked up in `reading`, which has what the user may see. */
  async withStack(request: RestRequest, reading: RestContext | undefined): Promise<Refusal> {
    const { pattern } = this.#route;
    const named = pattern.startsWith("/stacks/")
      ? request.params["name"]
      : request.query.get("stack");
    if (named) return this.#forStack(named.slice(0, 300));
    if (groupOf(this.#route).level !== "deploy" || reading === undefined) return this;
    const subject = await findSubject(pattern, request, reading).catch(() => undefined);
    return subject ? this.#forStack(stackOf(subject), specName(subject)) : this;
  }

  #forStack(stack: string, object = ""): Refusal {
    const { rights, source } = this.#permissions;
    const { level, action, instead } = groupOf(this.#route);
    // Only an administrator may change an object that is in no stack.
    const right = { view: `read=${stack}`, read: "read", deploy: stack && `deploy=${stack}` };
    const hint = source === "none" ? "; the daemon's access file does not list this name" : "";
    const need: RequiredRight = {
      right: (level !== "admin" && level !== "open" && right[level]) || "admin",
      action: `${action}${object && ` (${object})`}${hint}`,
      // The alternatives need some right too.
      instead:
        scopeAt("view", rights) === "none"
          ? undefined
          : instead?.replace("SERVICE", object || "SERVICE"),
    };
    return missingRightsError(this.#user, source, [need]);
  }
}

// The subject of a task or a container is its service.
async function findSubject(
  pattern: string,
  { params }: RestRequest,
  context: RestContext,
): Promise<Annotated> {
  const { cluster } = context.backend;
  const ref = params["id"] ?? params["name"] ?? "";
  const named = (name = "", stack = "") => ({
    annotations: { name, labels: { [stackLabel]: stack } },
  });
  switch (/^(.*?)\/\{/.exec(pattern)?.[1]) {
    case "/services":
      return (await cluster.getService({ ref })).service?.spec;
    case "/tasks":
      return { annotations: (await cluster.getTask({ ref })).task?.serviceAnnotations ?? null };
    case "/networks":
      return (await cluster.getNetwork({ ref })).network?.spec;
    case "/secrets":
      return (await cluster.getSecret({ ref })).secret?.spec;
    case "/configs":
      return (await cluster.getConfig({ ref })).config?.spec;
    case "/containers": {
      const { labels } = await findContainer(context, ref);
      return named(labels["com.docker.swarm.service.name"], labels[stackLabel]);
    }
    case "/swarm/volumes": {
      const [volume] = (await cluster.listVolumes({ ref })).volumes;
      const stack = volume && (declaredOwnerOf(volume) || volume.ownerStack);
      return stack ? named(ref, stack) : undefined;
    }
    default:
      return undefined;
  }
}
