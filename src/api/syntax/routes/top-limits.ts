/** The default (`usual`) and maximum time window and row count of `skep route top`. */
export const topLimits = {
  seconds: { usual: 600, max: 7 * 86_400 },
  limit: { usual: 10, max: 50 },
} as const;

/** Nodes know the clients of this period, and its paths by the minute. Of earlier times they know less. */
export const recentSeconds = 3_600;
