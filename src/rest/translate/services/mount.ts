import { isTmpfsOption, tmpfsOptionExamples } from "../../../api/syntax/tmpfs-options.ts";
import type { MountJson } from "../../../api/wire/service.ts";
import type { BindOptions } from "../../../gen/skep/BindOptions.ts";
import type { Mount } from "../../../gen/skep/Mount.ts";
import type { TmpfsOptions } from "../../../gen/skep/TmpfsOptions.ts";
import type { VolumeOptions } from "../../../gen/skep/VolumeOptions.ts";
import { mountTypeNames, nameFor } from "../fields/enum-names.ts";
import type { JsonObject } from "../fields/json-object.ts";
import { omitEmpty } from "../fields/omit-empty.ts";

/** Docker's JSON of a mount. */
export function mountJson(mount: Mount): MountJson {
  const { bind, volume, tmpfs } = mount;
  return {
    ...omitEmpty<MountJson>({
      Type: nameFor(mountTypeNames, mount.type),
      Source: mount.source,
      Target: mount.target,
      ReadOnly: mount.readOnly,
      Consistency: mount.consistency,
    }),
    ...(bind && { BindOptions: bindJson(bind) }),
    ...(volume && { VolumeOptions: volumeJson(volume) }),
    ...(tmpfs && {
      TmpfsOptions: omitEmpty({
        SizeBytes: tmpfs.sizeBytes,
        Mode: tmpfs.mode,
        // The stored record of a container may lack the options.
        Options: (tmpfs.options ?? []).map((option) => option.split("=")),
      }),
    }),
  };
}

export function readMount(object: JsonObject): Mount {
  return {
    type: object.enumValue("Type", mountTypeNames, "BIND"),
    source: object.text("Source"),
    target: object.text("Target"),
    readOnly: object.flag("ReadOnly"),
    consistency: object.text("Consistency"),
    bind: readBind(object.object("BindOptions"), object.flag("ReadOnly")),
    volume: object.message("VolumeOptions", readVolume),
    tmpfs: object.message("TmpfsOptions", readTmpfs),
  };
}

function bindJson(bind: BindOptions): NonNullable<MountJson["BindOptions"]> {
  return omitEmpty<NonNullable<MountJson["BindOptions"]>>({
    Propagation: bind.propagation,
    NonRecursive: bind.nonRecursive,
    CreateMountpoint: bind.createMountpoint,
    ReadOnlyNonRecursive: bind.submounts === "writable",
    ReadOnlyForceRecursive: bind.submounts === "readonly",
  });
}

function volumeJson(volume: VolumeOptions): NonNullable<MountJson["VolumeOptions"]> {
  return omitEmpty<NonNullable<MountJson["VolumeOptions"]>>({
    NoCopy: volume.noCopy,
    Labels: volume.labels,
    Subpath: volume.subpath,
    DriverConfig: omitEmpty({ Name: volume.driver, Options: volume.driverOptions }),
  });
}

function readBind(object: JsonObject | undefined, readOnly: boolean): BindOptions | null {
  if (object === undefined) return null;
  const hasWritableSubmounts = object.flag("ReadOnlyNonRecursive");
  const forcesReadOnly = object.flag("ReadOnlyForceRecursive");
  if (forcesReadOnly && (hasWritableSubmounts || !readOnly)) {
    throw object.invalidField(
      "ReadOnlyForceRecursive",
      "bind-recursive=readonly needs a read-only mount, and excludes bind-recursive=writable",
    );
  }
  return {
    propagation: object.text("Propagation"),
    nonRecursive: object.flag("NonRecursive"),
    createMountpoint: object.flag("CreateMountpoint"),
    ...(hasWritableSubmounts || forcesReadOnly
      ? { submounts: forcesReadOnly ? "readonly" : "writable" }
      : {}),
  };
}

function readVolume(object: JsonObject): VolumeOptions {
  const driver = object.object("DriverConfig");
  return {
    noCopy: object.flag("NoCopy"),
    labels: object.textMap("Labels"),
    driver: driver?.text("Name") ?? "",
    driverOptions: driver?.textMap("Options") ?? {},
    subpath: object.text("Subpath"),
  };
}

function readTmpfs(object: JsonObject): TmpfsOptions {
  return {
    sizeBytes: object.integer("SizeBytes"),
    mode: object.integer("Mode", { max: 0xffffffff }),
    options: object.list("Options", (words) => {
      const isValid = Array.isArray(words) && words.every((word) => typeof word === "string");
      if (isValid && isTmpfsOption(words.join("="))) return words.join("=");
      throw object.invalidField(
        "Options",
        `each must be a name, or a name and a value, such as ${tmpfsOptionExamples}`,
      );
    }),
  };
}
