/** How far `skep route top` looks back, and how many rows each of its lists has. */
export const topLimits = {
  seconds: { usual: 600, max: 3_600 },
  limit: { usual: 10, max: 50 },
} as const;
