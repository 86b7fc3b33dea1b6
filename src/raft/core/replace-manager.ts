/** What a user can do when a manager's Raft log or keys are lost. Error messages end with it. */
export const replaceManager =
  'demote and remove this node on another manager, run "swarm leave --force" here and join again; without another manager, keep a copy of the data root, which has the newest state, run "swarm leave --force" and restore a backup';
