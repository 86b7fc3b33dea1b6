import * as real from "../../../../src/console/server/request-session.ts";

/** The clock of the console's server. */
export const consoleTime = { now: () => 0 };

export const requestSession: typeof real.requestSession = (...args) => ({
  ...real.requestSession(...args),
  now: () => consoleTime.now(),
});
