import { imageMountAdvice } from "../syntax/image-mounts.ts";
import { applied, each, refused, table } from "./field.ts";

/** A supported field that users with only `deploy=STACK` may set, because it affects nothing outside their stack. */
export const unrestricted = applied("", { deployers: true });

export const ignoredLogOptions = {
  pattern: /^((labels|env)(-regex)?|(cache-)?compress)$/,
  note: "log files are not compressed, and their lines carry no labels or variables",
};

export const healthFields = table(
  each("Test Interval Timeout Retries StartPeriod StartInterval", unrestricted),
);

/**
 * The mounts of a service or a container. A `deployers` text describes the values that a user with only `deploy=STACK`
 * may set.
 */
export const mountFields = table(
  {
    Type: applied("bind, volume or tmpfs; image, cluster and npipe are refused", {
      deployers: "volume and tmpfs",
    }),
    Source: applied("", { deployers: "the stack's volumes; others with `volume=NAME`" }),
    ...each("Target ReadOnly", unrestricted),
    Consistency: applied("on Linux, host and container always see the same files", {
      deployers: true,
    }),
    BindOptions: table({
      ...each("Propagation NonRecursive CreateMountpoint", applied()),
      ...each("ReadOnlyNonRecursive ReadOnlyForceRecursive", applied()),
    }),
    VolumeOptions: table({
      ...each("NoCopy Subpath", unrestricted),
      Labels: applied("", { deployers: "except those that claim or set another stack's volume" }),
      DriverConfig: table({ Name: applied("", { deployers: "local" }), Options: applied() }),
    }),
    TmpfsOptions: table(each("SizeBytes Mode Options", unrestricted)),
    ImageOptions: refused(imageMountAdvice),
    ClusterOptions: refused("use a local volume or a volume plugin", { evenEmpty: true }),
  },
  "list",
);
