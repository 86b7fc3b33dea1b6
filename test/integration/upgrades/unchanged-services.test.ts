import { describeUnchangedServices } from "./unchanged-services.ts";

for (const release of ["0.4.0", "0.5.0", "0.6.0", "0.7.0"] as const)
  describeUnchangedServices(release);
