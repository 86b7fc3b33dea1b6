import { journalRoute } from "../history/read-journal.ts";
import type { Route } from "../http/request.ts";
import { accessRoutes } from "./access.ts";
import { adoptionRoutes } from "./adoption/adopt.ts";
import { clusterVolumeRoutes } from "./cluster-volumes.ts";
import { containerArchiveRoutes } from "./containers/container-archive.ts";
import { containerRoutes } from "./containers/containers.ts";
import { execRoutes } from "./containers/exec.ts";
import { deployQueueRoutes } from "./deploy-queue.ts";
import { diskRoutes } from "./disks.ts";
import { doctorRoutes } from "./doctor.ts";
import { dryRunRoutes } from "./dry-run.ts";
import { eventRoutes } from "./events.ts";
import { buildRoutes } from "./images/build.ts";
import { buildKitRoutes } from "./images/buildkit.ts";
import { imageRoutes } from "./images/images.ts";
import { metricsRoutes } from "./metrics.ts";
import { networkEndpointRoutes } from "./networks/network-endpoints.ts";
import { networkRoutes } from "./networks/networks.ts";
import { nodeRoutes } from "./nodes.ts";
import { privilegeRoutes } from "./privileges.ts";
import { problemRoutes } from "./problems.ts";
import { relayRoutes } from "./relays.ts";
import { releaseRoutes } from "./releases.ts";
import { runRoutes } from "./runs.ts";
import { secretAndConfigRoutes } from "./secrets-and-configs.ts";
import { serviceRunRoutes } from "./service-run.ts";
import { serviceRoutes } from "./services.ts";
import { siteRoutes } from "./site-routes.ts";
import { stackLogRoutes } from "./stack-logs.ts";
import { swarmRoutes } from "./swarm.ts";
import { swarmAcmeRoutes } from "./swarm-acme.ts";
import { swarmAddressRoutes } from "./swarm-addresses.ts";
import { swarmBackupRoutes } from "./swarm-backup.ts";
import { swarmCheckRoutes } from "./swarm-check.ts";
import { swarmHistoryRoutes } from "./swarm-history.ts";
import { swarmReconnectRoutes } from "./swarm-reconnect.ts";
import { swarmRepositoryRoutes } from "./swarm-repository.ts";
import { systemRoutes } from "./system.ts";
import { taskRoutes } from "./tasks.ts";
import { timeSeriesRoutes } from "./time-series.ts";
import { timelineRoutes } from "./timeline.ts";
import { userRoutes } from "./users.ts";
import { variableRoutes } from "./variables.ts";
import { volumeBackupRoutes } from "./volume-backups.ts";
import { volumeRoutes } from "./volumes.ts";
import { webhookRoutes } from "./webhooks.ts";

/** Every route of the API. */
export const allRoutes: readonly Route[] = [
  ...systemRoutes,
  ...accessRoutes,
  ...userRoutes,
  ...doctorRoutes,
  ...diskRoutes,
  ...eventRoutes,
  journalRoute,
  ...swarmRoutes,
  ...adoptionRoutes,
  ...swarmReconnectRoutes,
  ...swarmHistoryRoutes,
  ...swarmBackupRoutes,
  ...swarmCheckRoutes,
  ...swarmAcmeRoutes,
  ...swarmAddressRoutes,
  ...swarmRepositoryRoutes,
  ...volumeBackupRoutes,
  ...nodeRoutes,
  ...serviceRoutes,
  ...siteRoutes,
  ...releaseRoutes,
  ...stackLogRoutes,
  ...variableRoutes,
  ...dryRunRoutes,
  ...serviceRunRoutes,
  ...runRoutes,
  ...relayRoutes,
  ...privilegeRoutes,
  ...taskRoutes,
  ...metricsRoutes,
  ...timeSeriesRoutes,
  ...timelineRoutes,
  ...problemRoutes,
  ...webhookRoutes,
  ...deployQueueRoutes,
  ...networkRoutes,
  ...networkEndpointRoutes,
  ...secretAndConfigRoutes,
  ...imageRoutes,
  ...buildRoutes,
  ...buildKitRoutes,
  ...containerRoutes,
  ...containerArchiveRoutes,
  ...execRoutes,
  ...volumeRoutes,
  ...clusterVolumeRoutes,
];
