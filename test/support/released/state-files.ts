/** A kind of file in a daemon's folder, and the damage to it that may remain undetected. */
export interface StateFile {
  /** Matches the whole path below the data root. */
  readonly form: RegExp;
  /** Damage that may remain undetected because it does not change what is read. All other damage must be reported. */
  readonly harmless: RegExp;
  /** The content is not needed, so a few kinds of damage are enough for the test. */
  readonly isDisposable?: boolean;
  /** Whether the file is also tested in a folder that is locked with an unlock key. */
  readonly isSecret?: boolean;
}

/**
 * All files that store a node's membership. Each file of a real folder must match one kind, and each kind must occur.
 */
export const swarmFiles: readonly StateFile[] = [
  // White space may change, as the checksum covers only the parsed content.
  { form: /^swarm\/member\.json$/, harmless: /^(bit|without its end|readable|owned)/ },
  {
    form: /^swarm\/certificates\/swarm-(node|root-ca)\.crt$/,
    harmless: /^(bit|without its end|readable|owned)/,
  },
  {
    form: /^swarm\/certificates\/swarm-(node\.key|data-keys\.json)$/,
    harmless: /^(bit|without its end)/,
    isSecret: true,
  },
  // If this file is missing or damaged, the node requests its next certificate with a new key.
  {
    form: /^swarm\/certificates\/swarm-node\.key\.next$/,
    harmless: /^(?!a folder)/,
    isSecret: true,
    isDisposable: true,
  },
  // A flipped bit can turn it into format 2, which is readable as well.
  { form: /^swarm\/raft\/log\/format$/, harmless: /^(bit 0|removed|another|readable|owned)/ },
  // The file is not synced, so it may be missing or older after a power loss.
  { form: /^swarm\/raft\/log\/high-water$/, harmless: /^(empty|removed|another|readable|owned)/ },
  { form: /^swarm\/raft\/log\/log\/CURRENT$/, harmless: /^(another|readable|owned)/ },
  {
    form: /^swarm\/raft\/log\/log\/MANIFEST-\d+$/,
    harmless: /^(bit|without its end|another|readable|owned)/,
  },
  // The segments contain the same data and more.
  {
    form: /^swarm\/raft\/log\/log\/\d+\.log$/,
    harmless: /^(bit|cut|without its end|empty|removed|readable|owned)/,
  },
  // Parts of it belong to entries that are no longer needed.
  { form: /^swarm\/raft\/log\/log\/\d+\.ldb$/, harmless: /^(bit|readable|owned)/ },
  // LevelDB's own log messages and its lock are never read.
  {
    form: /^swarm\/raft\/log\/log\/(LOG|LOG\.old|LOCK)$/,
    harmless: /^(?!a folder)/,
    isDisposable: true,
  },
  // The database has the same data after an orderly shutdown.
  { form: /^swarm\/raft\/log\/segment-[01]$/, harmless: /^(?!a folder)/ },
  {
    form: /^swarm\/raft\/snapshots\/[0-9a-f]+-[0-9a-f]+\.snapshot$/,
    harmless: /^(readable|owned)/,
  },
  // The managers send lost tasks again.
  { form: /^swarm\/worker\/tasks\/.*$/, harmless: /./, isDisposable: true },
];
