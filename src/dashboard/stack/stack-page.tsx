import "./stack.css";
import type { ReleaseJson } from "../../api/wire/release.ts";
import { callConsole } from "../api/client.ts";
import { api } from "../api/daemon.ts";
import { ConfirmButton } from "../components/dialog.tsx";
import { Card, Empty, Page } from "../components/page.tsx";
import { Problems } from "../components/problems.tsx";
import { ReadProblem } from "../components/read-problem.tsx";
import { Status } from "../components/status.tsx";
import { timeText } from "../components/values.tsx";
import { ServiceTable } from "../lists/services-page.tsx";
import { Logs } from "../logs/logs.tsx";
import { Curves, useMarks } from "../metrics/charts.tsx";
import { panels } from "../metrics/panels.ts";
import { href, navigate } from "../navigation/location.ts";
import { lastGood } from "../releases/release-state.ts";
import { ComposeFile } from "../stacks/compose-file.tsx";
import { keepDraft } from "../stacks/drafts.ts";
import { useStackServices } from "../stacks/stack-list.tsx";
import { serviceHealth } from "../state/health.ts";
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

/** All about one stack. What outlives its services is shown also without them. */
export function StackPage({ name }: Props) {
  const { tasks } = useCluster();
  const services = useStackServices(name);
  const period = usePeriod();
  const releases = usePolled(api.releases.list, [name], 5000);
  // Each part would repeat the refusal, on the page and in the audit log.
  if (releases.isRefused || (services.length === 0 && !releases.value && !releases.error)) {
    return (
      <Page title={name}>
        <ReadProblem of={releases} />
      </Page>
    );
  }
  const all = releases.value ?? [];
  return (
    <Page
      title={name}
      subtitle={<Summary name={name} releases={all} />}
      actions={services.length + all.length > 0 && <Remove name={name} />}
    >
      <Problems matches={concernsStack(name, services, [...tasks.values()])} />
      {services.length === 0 && (
        <Empty>
          This stack has no services. Run <code>skep deploy -p {name}</code> in its project's
          folder.
        </Empty>
      )}
      <Addresses stack={name} services={services} />
      <Services name={name} />
      <RangeBar />
      <StackCurves name={name} />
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
        <Logs title="Logs" source={{ kind: "stacks", id: name }} range={period} />
      )}
      <ComposeFile name={name} />
    </Page>
  );
}

function Summary({ name, releases }: Props & { readonly releases: readonly ReleaseJson[] }) {
  const { tasks } = useCluster();
  const healths = useStackServices(name).map((service) => serviceHealth(service, tasks));
  const present = lastGood(releases, name)?.Number;
  const expiries = useLoaded(api.stacks.expiries, [], present ?? 0).value;
  const expiry = expiries?.find(({ Stack }) => Stack === name);
  return (
    <>
      <Status {...stackHealth(healths)} />
      {present && <a href={href("releases", name, String(present))}>Release {present}</a>}
      {expiry && <span class="tag">expires {timeText(expiry.ExpiresAt)}</span>}
    </>
  );
}

function Services({ name }: Props) {
  const services = useStackServices(name).filter(({ JobStatus }) => JobStatus === undefined);
  const { usage, traffic } = useUsage();
  if (services.length === 0) return null;
  return (
    <Card title="Services">
      <ServiceTable services={services} usage={usage} traffic={traffic} />
    </Card>
  );
}

function StackCurves({ name: stack }: Props) {
  return <Curves source={{ stack }} panels={panels.stack} marks={useMarks({ stack })} />;
}

function Remove({ name }: Props) {
  const remove = async () => {
    await callConsole("/console/stack/remove", { name });
    keepDraft(name, undefined);
    navigate("stacks");
  };
  return (
    <ConfirmButton label="Remove" title={`Remove ${name}`} action={remove} danger>
      <p>
        This removes the services, networks, secrets and configs of the stack. Its volumes stay.
      </p>
    </ConfirmButton>
  );
}
