import assert from "node:assert/strict";
import { must } from "../../src/base/assert.ts";
import type { MachineNetwork } from "../support/machines/machines.ts";
import { createStockMachines } from "../support/machines/stock-machines.ts";
import { checkApparmor } from "./apparmor.ts";
import { checkDefaultEncryption, checkEncryption } from "./encryption.ts";
import { checkEngine, checkLiftedLimits, checkUserRemap } from "./engine.ts";
import { checkFastPath } from "./fast-path.ts";
import { checkFirewalls } from "./firewalls.ts";
import { checkContainers, checkFirstService } from "./first-services.ts";
import { checkFloating } from "./floating.ts";
import { checkHealthChecks } from "./health-checks.ts";
import { checkMeasures } from "./host-metrics.ts";
import type { Hosts } from "./hosts.ts";
import { checkIpv6 } from "./ipv6.ts";
import { checkIsolation } from "./isolation.ts";
import { checkNames } from "./names.ts";
import { checkNeighbours } from "./neighbours.ts";
import { checkNodeAdd } from "./node-add.ts";
import { checkRemoval, checkUnpacking, checkUpgrade } from "./package.ts";
import { checkProject } from "./project.ts";
import { checkReboot } from "./reboot.ts";
import { checkRouting } from "./routing.ts";
import { checkSites, checkSitesAfterRestart } from "./sites.ts";
import { checkSteering } from "./steering.ts";
import { checkAccountRemoved, checkUsers } from "./users.ts";
import { checkVolumes } from "./volumes.ts";

// Starting the machines and a cluster takes a minute, so each part uses the state that the previous part left.
describe("Skep as it is installed on stock Debian 12 and 13", function () {
  this.timeout(300_000);
  let network: MachineNetwork | undefined;
  let hosts: Hosts | undefined;
  const theHosts = (): Hosts => {
    assert.ok(hosts);
    return hosts;
  };

  before(async function () {
    this.timeout(3_600_000); // The machines may have to be made first.
    network = await createStockMachines(["bookworm", "trixie"]);
    const [debian12, debian13] = network.machines;
    assert.ok(debian12 && debian13);
    hosts = { debian12, debian13 };
  });

  after(async () => {
    await network?.destroy();
  });

  afterEach(async function () {
    if (this.currentTest?.state !== "failed") return;
    for (const machine of network?.machines ?? []) {
      const kernel = machine.consoleText().slice(-8_000);
      process.stdout.write(`The console of ${machine.name} ends with:\n${kernel}\n`);
      const { stdout } = await machine.tryRun("journalctl -u skepd -o cat -n 30");
      process.stdout.write(`The log of skepd on ${machine.name} ends with:\n${stdout}`);
    }
  });

  describe("from a laptop", () => {
    checkNodeAdd(theHosts, () => must(network, "the machines"));
  });

  describe("in a new cluster", () => {
    checkUsers(theHosts);
    checkContainers(theHosts);
    checkHealthChecks(theHosts);
    checkLiftedLimits(() => theHosts().debian12);
    // Backups need the whole processor of the manager, so they come before it has tasks to watch.
    checkVolumes(theHosts);
    checkProject(theHosts);
    checkMeasures(theHosts);
    checkFirstService(theHosts);
    checkSteering(theHosts);
    checkFastPath(theHosts);
    checkNeighbours(() => theHosts().debian12);
    checkIsolation(theHosts);
    checkRouting(theHosts);
    checkEncryption(theHosts);
    checkFirewalls(theHosts);
    checkFloating(theHosts, "10.0.0.100");
  });

  describe("during a reboot of Debian 13", () => {
    checkReboot(theHosts, () => must(network, "the machines"));
    checkEngine(() => theHosts().debian12);
    checkUnpacking(theHosts);
  });

  describe("during an upgrade on Debian 12", () => {
    const proxyBefore = checkSites(theHosts);
    checkUpgrade(theHosts);
    checkSitesAfterRestart(theHosts, proxyBefore);
    checkEngine(() => theHosts().debian13);
  });

  describe("with AppArmor", () => {
    checkApparmor(theHosts);
  });

  describe("after leaving the cluster", () => {
    checkDefaultEncryption(theHosts);
    checkIpv6(theHosts);
    checkFloating(theHosts, "fd00:51::100");
  });

  describe("during the removal from Debian 13", () => {
    checkRemoval(theHosts);
    checkAccountRemoved(theHosts);
    checkUserRemap(() => theHosts().debian12);
  });

  describe("after a new installation on Debian 13", () => {
    checkNames(() => theHosts().debian13);
  });
});
