import type { ImageConfig } from "../../../model/images/image-config.ts";
import type { ContainerData } from "../../backend/containers.ts";
import type { JsonObject } from "../fields/json-object.ts";
import { withVariables } from "../images/config-changes.ts";
import { readHealthcheck } from "./container-create.ts";

/** The defaults of an imported image. */
export const emptyImageConfig: ImageConfig = {
  entrypoint: [],
  cmd: [],
  env: [],
  workingDir: "",
  user: "",
  labels: {},
  exposedPorts: [],
  volumes: [],
  stopSignal: "",
};

/** Pure: the defaults of a committed image. They are the container's settings, overridden by the request's body. */
export function commitConfig(
  container: ContainerData,
  image: ImageConfig,
  body: JsonObject,
): ImageConfig {
  const own = container.settings ?? taskConfig(container);
  const [entrypoint, cmd] = [body.texts("Entrypoint"), body.texts("Cmd")];
  return {
    entrypoint: body.has("Entrypoint") ? entrypoint : container.entrypoint,
    cmd: entrypoint.length > 0 || cmd.length > 0 ? cmd : container.cmd,
    env: withVariables(own.env, body.texts("Env")),
    workingDir: body.text("WorkingDir") || own.workingDir,
    user: body.text("User") || own.user,
    labels: { ...own.labels, ...body.textMap("Labels") },
    exposedPorts: [...image.exposedPorts, ...own.exposedPorts, ...body.keys("ExposedPorts")],
    volumes: [...image.volumes, ...own.volumes, ...body.keys("Volumes")],
    stopSignal: body.text("StopSignal") || own.stopSignal,
    healthcheck:
      readHealthcheck(body.object("Healthcheck")) ?? own.healthcheck ?? image.healthcheck,
    shell: image.shell ?? [],
  };
}

// With the host name and the labels of the task, each container of the new image would pass for that task.
function taskConfig(container: ContainerData): ImageConfig {
  const labels = Object.entries(container.labels).filter(
    ([key]) => !/^com\.docker\.(swarm|stack)\./.test(key),
  );
  const env = container.env.filter((entry) => entry !== `HOSTNAME=${container.hostname}`);
  return { ...container, env, labels: Object.fromEntries(labels), exposedPorts: [], volumes: [] };
}
