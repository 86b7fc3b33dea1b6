import { Allowed } from "../components/allowed.tsx";
import { useAllowed } from "../state/use-allowed.ts";
import { useServiceHealth } from "../state/use-problems.ts";
import "./stack.css";
import type { ReleaseJson } from "../../../api/wire/release.ts";
import { callConsole } from "../api/client.ts";
import { api } from "../api/daemon.ts";
import { ConfirmButton } from "../components/dialog.tsx";
import { LoadError } from "../components/load-error.tsx";
import { Card, Empty, Page } from "../components/page.tsx";
import { Problems } from "../components/problems.tsx";
import { Status } from "../components/status.tsx";
import { timeText } from "../components/values.tsx";
import { ServiceTable } from "../lists/services-page.tsx";
import { Logs } from "../logs/logs.tsx";
import { Charts, useMarks } from "../metrics/charts.tsx";
import { panels } from "../metrics/panels.ts";
import { href, navigate } from "../navigation/location.ts";
import { lastSuccessfulRelease } from "../releases/release-state.ts";
import { ComposeFile } from "../stacks/compose-file.tsx";
import { saveDraft } from "../stacks/drafts.ts";
import { useStackServices } from "../stacks/stack-list.tsx";
import { useCluster } from "../state/live.ts";
import { useLoaded, usePolled } from "../state/use-polled.ts";
import { useUsage } from "../state/use-usage.ts";
import { RangeBar } from "../time/range-bar.tsx";
import { usePeriod } from "../time/use-range.ts";
import { TimelineCard } from "../timeline/timeline.tsx";
import { Addresses } from "./addresses.tsx";
import { Jobs } from "./jobs.tsx";
import { LastReleases } from "./last-releases.tsx";
import { concernsStack, stackHealth } from "./stack-state.ts";
import { StackVolumes } from "./stack-volumes.tsx";
import { Variables } from "./variables.tsx";

interface Props {
  readonly name: string;
}

/** The page of one stack. Its releases, metrics and volumes are shown even when it has no services left. */
export function StackPage({ name }: Props) {
  const { tasks } = useCluster();
  const services = useStackServices(name);
  const period = usePeriod();
  const releases = usePolled(api.releases.list, [name], 5000);
  const isLoading = services.length === 0 && !releases.value && !releases.error;
  // On a 403, render no sections: each would repeat the error, both on the page and in the audit log.
  if (releases.isForbidden || isLoading) {
    return (
      <Page title={name}>
        <LoadError of={releases} />
      </Page>
    );
  }
  const all = releases.value ?? [];
  const serviceIds = new Set(services.map(({ ID }) => ID));
  const taskCount = [...tasks.values()].filter(({ ServiceID = "" }) =>
    serviceIds.has(ServiceID),
  ).length;
  return (
    <Page
      title={name}
      subtitle={<Summary name={name} releases={all} />}
      actions={services.length > 0 && <Actions name={name} />}
    >
      <Problems matches={concernsStack(name, services, [...tasks.values()])} />
      {services.length === 0 && (
        <Empty>
          This stack has no services. Deploy a compose file in the editor below, or with{" "}
          <code>skep deploy -p {name}</code>.
        </Empty>
      )}
      <Addresses stack={name} services={services} />
      <Services name={name} />
      <RangeBar />
      <StackCharts name={name} />
      <div class="pair">
        <TimelineCard stack={name} />
        <LastReleases stack={name} releases={releases} />
      </div>
      <Jobs jobs={services.filter(({ JobStatus }) => JobStatus !== undefined)} />
      <div class="pair">
        <StackVolumes stack={name} services={services} />
        <Variables stack={name} services={services} />
      </div>
      {services.length > 0 && (
        <Logs
          title="Logs"
          source={{ kind: "stacks", id: name }}
          taskCount={taskCount}
          range={period}
        />
      )}
      <ComposeFile name={name} />
      {services.length + all.length > 0 && (
        <Allowed to={["stack.remove", name]}>
          <Remove name={name} />
        </Allowed>
      )}
    </Page>
  );
}

function Summary({ name, releases }: Props & { readonly releases: readonly ReleaseJson[] }) {
  const healths = useStackServices(name).map(useServiceHealth());
  const currentRelease = lastSuccessfulRelease(releases, name)?.Number;
  // Reloaded for each new release.
  const expiries = useLoaded(api.stacks.expiries, [], currentRelease ?? 0);
  const expiry = expiries.value?.find(({ Stack }) => Stack === name);
  return (
    <>
      <Status {...stackHealth(healths)} />
      {currentRelease && (
        <a href={href("releases", name, String(currentRelease))}>Release {currentRelease}</a>
      )}
      {expiry && <span class="tag">expires {timeText(expiry.ExpiresAt)}</span>}
      <LoadError of={expiries} what="The expiry" />
    </>
  );
}

function Services({ name }: Props) {
  const services = useStackServices(name).filter(({ JobStatus }) => JobStatus === undefined);
  const measured = useUsage();
  if (services.length === 0) return null;
  return (
    <Card title="Services">
      <ServiceTable services={services} measured={measured} />
    </Card>
  );
}

function StackCharts({ name: stack }: Props) {
  return <Charts source={{ stack }} panels={panels.stack} marks={useMarks({ stack })} />;
}

function Actions({ name }: Props) {
  const mayRollBack = useAllowed(["stack.rollback", name]);
  const showLogs = () => document.querySelector("section[aria-label=Logs]")?.scrollIntoView();
  return (
    <>
      <a class="button" href={href("releases", name)}>
        {mayRollBack ? "History and rollback" : "History"}
      </a>
      <button type="button" class="primary" onClick={showLogs}>
        Show logs
      </button>
    </>
  );
}

function Remove({ name }: Props) {
  const remove = async () => {
    await callConsole("/console/stack/remove", { name });
    saveDraft(name, undefined);
    navigate("stacks");
  };
  const effect = (
    <p class="muted">
      This removes the services, networks, secrets and configs of the stack. Its volumes stay.
    </p>
  );
  const button = (
    <ConfirmButton
      label="Remove"
      needs={["stack.remove", name]}
      title={`Remove ${name}`}
      action={remove}
      danger
    >
      {effect}
    </ConfirmButton>
  );
  return (
    <Card title="Remove the stack" actions={button}>
      {effect}
    </Card>
  );
}
