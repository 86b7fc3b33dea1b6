// A daemon with the flags of skepd, but without the platform.
import { pino } from "pino";
import { readConfig } from "../../../src/daemon/config/config.ts";
import { startDaemon } from "../../../src/daemon/daemon.ts";

// The clock's timers alone do not keep a process alive.
setInterval(() => {}, 60_000);
await startDaemon(readConfig(process.argv.slice(2)).config, pino(), {});
