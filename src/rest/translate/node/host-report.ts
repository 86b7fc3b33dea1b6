import type { HostReportJson } from "../../../api/wire/host-report.ts";
import type { HostReportData } from "../../backend/host-report.ts";

/** GET /system/doctor */
export function hostReportJson({ checks, problems }: HostReportData): HostReportJson {
  return {
    Healthy: problems.length === 0,
    Checks: [...checks],
    Problems: problems.map(({ check, problem, effect, remedy }) => ({
      Check: check,
      Problem: problem,
      Effect: effect,
      Remedy: remedy,
    })),
  };
}
