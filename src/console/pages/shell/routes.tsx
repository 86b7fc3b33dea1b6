import { Empty, Page } from "../components/page.tsx";
import { NetworksPage } from "../lists/networks-page.tsx";
import { ConfigsPage, SecretsPage } from "../lists/secrets-and-configs.tsx";
import { ServicesPage } from "../lists/services-page.tsx";
import { href } from "../navigation/location.ts";
import { NodePage } from "../nodes/node-page.tsx";
import { NodesPage } from "../nodes/nodes-page.tsx";
import { OverviewPage } from "../overview/overview-page.tsx";
import { ReleasePage } from "../releases/release-page.tsx";
import { ReleasesPage } from "../releases/releases-page.tsx";
import { RisksPage } from "../risks/risks-page.tsx";
import { RoutePage } from "../routes/route-page.tsx";
import { RoutesPage } from "../routes/routes-page.tsx";
import { ServicePage } from "../service/service-page.tsx";
import { StackPage } from "../stack/stack-page.tsx";
import { NewStackPage } from "../stacks/compose-file.tsx";
import { newStack, StackList } from "../stacks/stack-list.tsx";
import { TimelinePage } from "../timeline/timeline-page.tsx";
import { VolumePage } from "../volumes/volume-page.tsx";
import { VolumesPage } from "../volumes/volumes-page.tsx";

/** Maps URL path segments to a page. */
export function Route({ path }: { readonly path: readonly string[] }) {
  const [section = "", id, number] = path;
  if (section === "") return <OverviewPage />;
  if (section === "services" && id === undefined) return <ServicesPage />;
  if (section === "services") return <ServicePage path={path.slice(1)} />;
  if (section === "stacks" && id === newStack) return <NewStackPage />;
  if (section === "stacks") return id === undefined ? <StackList /> : <StackPage name={id} />;
  if (section === "releases" && id && number) return <ReleasePage stack={id} number={number} />;
  if (section === "releases") return <ReleasesPage stack={id} />;
  if (section === "routes") return id === undefined ? <RoutesPage /> : <RoutePage name={id} />;
  if (section === "risks") return <RisksPage />;
  if (section === "timeline") return <TimelinePage />;
  if (section === "nodes") return id === undefined ? <NodesPage /> : <NodePage id={id} />;
  if (section === "volumes") return id === undefined ? <VolumesPage /> : <VolumePage id={id} />;
  if (section === "networks") return <NetworksPage />;
  if (section === "secrets") return <SecretsPage />;
  if (section === "configs") return <ConfigsPage />;
  return (
    <Page title="Page not found">
      <Empty>
        The console has no such page. Go to the <a href={href()}>overview</a>.
      </Empty>
    </Page>
  );
}
