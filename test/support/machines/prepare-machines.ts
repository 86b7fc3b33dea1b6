// Fills the cache that the host suite starts its machines from.

import { debianReleases } from "./machine-image.ts";
import { stockImages } from "./stock-machines.ts";

await stockImages(debianReleases);
