/** The values of /proc/PID/oom_score_adj. A process with the lowest one is never killed for lack of memory. */
export const oomScoreRange = { min: -1000, max: 1000 } as const;
