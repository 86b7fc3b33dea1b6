// Builds without the compiler, which cannot start on Linux without /proc. No types are checked.
import "../bin/check-node.cjs";
import { bundleChanged, compileChanged } from "./compile-changed.mjs";

await compileChanged();
bundleChanged();
