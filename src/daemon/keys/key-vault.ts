import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { must } from "../../base/assert.ts";
import { KeyedMutex } from "../../base/async/keyed-mutex.ts";
import { removeDurably, writeFileAtomic } from "../../base/atomic-file.ts";
import { ClusterError, errnoCode } from "../../base/errors.ts";
import type { Random } from "../../base/random.ts";
import { KeyFile } from "../../ca/node/key-file.ts";
import { checkPrivate } from "../../ca/node/private-file.ts";
import { replaceNode } from "../../ca/node/replace-node.ts";
import { parseUnlockKey } from "../../ca/unlock-key.ts";
import { replaceManager } from "../../raft/core/replace-manager.ts";
import { DataKeys, mayAddKey, newDataKey } from "../../raft/storage/data-keys.ts";
import { readLogFormat } from "../../raft/storage/log-format.ts";
import type { TlsIdentity } from "../../rpc/credentials.ts";
import {
  type DataKeysFile,
  type DataKeysOwner,
  decodeDataKeys,
  encodeDataKeys,
} from "./data-keys-file.ts";

export interface KeyVaultOptions {
  readonly certificates: string;
  readonly raftLog: string;
}

/** The node that the keys belong to. Keys of another node or cluster are refused. */
export interface KeyOwner {
  readonly nodeId: string;
  readonly clusterId: string;
}

/** Docker's message for a wrong unlock key, and what to do about it. */
const wrongKeyMessage = `swarm could not be unlocked: invalid key provided; give the one that was valid when this manager stopped (one that is not locked shows the newest by "swarm unlock-key"), or ${replaceNode}`;

/**
 * The secret keys on this node's disk: its private key and, on a manager, the data keys that encrypt its Raft
 * log. With autolock, both are encrypted with the cluster's unlock key.
 *
 * When the unlock key changes, the file of the data keys is written first, and it contains the previous
 * unlock key. So after a crash between the two writes, the new unlock key still opens both.
 */
export class KeyVault {
  readonly #options: KeyVaultOptions;
  readonly #random: Random;
  readonly #keyFile: KeyFile;
  #owner: KeyOwner | undefined;
  /** Held while the files change. It is used as a plain mutex, with "" as its only key. */
  readonly #mutex = new KeyedMutex();
  #isLocked = false;
  /** The key that the files are encrypted with; "" = none. */
  #unlockKey = "";
  #previousUnlockKey = "";
  /** The version of the cluster object that `#unlockKey` comes from. */
  #lockVersion = 0;
  /** Whether the private key is still encrypted with the previous unlock key. */
  #isNodeKeyStale = false;
  /** The key ring of data keys. Undefined on a worker, and while locked. */
  #ring: DataKeys | undefined;

  constructor(options: KeyVaultOptions, random: Random) {
    this.#options = options;
    this.#random = random;
    this.#keyFile = new KeyFile(options.certificates);
  }

  /**
   * Reads the data keys, if there are any and they are not locked. Does nothing when called again for the same owner.
   * Throws DATA_LOSS when the file is damaged or belongs to another node; FAILED_PRECONDITION when a later version
   * wrote it, or when other users of the host may read it.
   */
  async open(owner: KeyOwner): Promise<void> {
    const { nodeId, clusterId } = owner;
    if (this.#owner?.nodeId === nodeId && this.#owner.clusterId === clusterId) return;
    this.close();
    this.#owner = { nodeId, clusterId };
    try {
      await this.#load();
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /** Forgets all keys in memory, for a node that has left its swarm or could not join. */
  close(): void {
    this.#owner = undefined;
    this.#ring = undefined;
    this.#isLocked = false;
    this.#unlockKey = "";
    this.#previousUnlockKey = "";
    this.#lockVersion = 0;
    this.#isNodeKeyStale = false;
  }

  /** Whether the node needs the unlock key before its manager can start. */
  get isLocked(): boolean {
    return this.#isLocked;
  }

  /**
   * Throws INVALID_ARGUMENT for a malformed unlock key and UNAUTHENTICATED for a wrong one, in Docker's words;
   * DATA_LOSS as `open`.
   */
  async unlock(text: string): Promise<void> {
    const unlockKey = parseUnlockKey(text);
    const file = await this.#read();
    if (file === undefined) {
      // This manager became a worker, and the daemon exited before it had decrypted the private key on disk.
      if (!(await this.#keyFile.canDecrypt([unlockKey]))) {
        throw new ClusterError("UNAUTHENTICATED", wrongKeyMessage);
      }
      this.#unlockKey = unlockKey;
    } else {
      this.#decryptKeys(file, unlockKey);
      const isKeyChangeComplete =
        this.#previousUnlockKey === "" && !(await this.#keyFile.hasUnencryptedKey());
      if (!isKeyChangeComplete) await this.#relockNodeKey();
    }
    this.#isLocked = false;
  }

  /**
   * The node's certificate and key; without the key while it is locked. Throws DATA_LOSS when files are missing,
   * damaged or belong to another node; FAILED_PRECONDITION when other users of the host may read the key.
   */
  async loadIdentity(): Promise<TlsIdentity> {
    const identity = this.#isLocked
      ? await this.#keyFile.loadLocked()
      : await this.#keyFile.load([this.#unlockKey]);
    if (identity === undefined) {
      throw new ClusterError(
        "DATA_LOSS",
        `swarm-node.crt or swarm-root-ca.crt is missing in ${this.#options.certificates}; put it back, or ${replaceNode}`,
      );
    }
    const { nodeId, clusterId } = must(this.#owner, "the owner of the keys");
    if (identity.nodeId === nodeId && identity.clusterId === clusterId) return identity;
    throw new ClusterError(
      "DATA_LOSS",
      `the certificate in ${this.#options.certificates} is of node ${identity.nodeId} of cluster ${identity.clusterId}, but member.json says node ${nodeId} of cluster ${clusterId}; put back the files that belong together, or ${replaceNode}`,
    );
  }

  /** Stores a new certificate and key. A worker's key is never encrypted. */
  async saveIdentity(identity: TlsIdentity): Promise<void> {
    await this.#mutex.run("", async () => {
      const isManager = identity.role === "manager";
      await this.#keyFile.save(identity, isManager ? this.#unlockKey : "");
    });
  }

  /**
   * Stores the key of a certificate request until `saveIdentity` stores its certificate. It is encrypted only for a
   * manager.
   */
  async saveNextKey(privateKeyPem: string, role: TlsIdentity["role"]): Promise<void> {
    await this.#mutex.run("", async () => {
      await this.#keyFile.saveNextKey(privateKeyPem, role === "manager" ? this.#unlockKey : "");
    });
  }

  /** The stored key of a certificate request that was not completed; undefined when there is none. */
  async loadNextKey(): Promise<string | undefined> {
    return await this.#mutex.run("", () =>
      this.#keyFile.loadNextKey([this.#unlockKey, this.#previousUnlockKey]),
    );
  }

  /**
   * The keys that encrypt the Raft log, created on first use. Throws DATA_LOSS when an encrypted log exists whose keys
   * are missing.
   */
  async dataKeys(): Promise<DataKeys> {
    return await this.#mutex.run("", async () => {
      if (this.#ring !== undefined) return this.#ring;
      const { raftLog } = this.#options;
      if ((await readLogFormat(raftLog)) !== "plain") {
        throw new ClusterError(
          "DATA_LOSS",
          `${this.#path} is missing, and without its keys the raft log of this manager cannot be read; put it back, or ${replaceManager}`,
        );
      }
      const ring = DataKeys.create(this.#random);
      await this.#write(ring.keys);
      this.#ring = ring;
      return ring;
    });
  }

  /** Whether this manager has data keys, and so must have a Raft log. */
  get hasDataKeys(): boolean {
    return this.#ring !== undefined;
  }

  /** The id of the newest data key, if there are older ones besides it. */
  newestOfSeveralDataKeys(): number | undefined {
    const keys = this.#ring?.keys ?? [];
    return keys.length > 1 ? keys.at(-1)?.id : undefined;
  }

  /**
   * Deletes the data keys that are older than the given one. The caller ensures that no file is encrypted
   * with them.
   */
  async removeDataKeysBefore(id: number): Promise<void> {
    await this.#mutex.run("", async () => {
      const ring = this.#ring;
      const index = ring?.keys.findIndex((key) => key.id === id) ?? -1;
      if (ring === undefined || index < 1) return;
      await this.#write(ring.keys.slice(index));
      ring.forgetBefore(id);
    });
  }

  /**
   * Encrypts the keys with the cluster's unlock key, or decrypts them for "". A new unlock key comes with a
   * new data key, since the old data keys were in plain text or under a key that may be known to others.
   * `version` is that of the cluster object; an outdated one is ignored.
   */
  async setUnlockKey(unlockKey: string, version: number): Promise<void> {
    await this.#mutex.run("", async () => {
      if (this.#isNodeKeyStale) await this.#relockNodeKey();
      if (version <= this.#lockVersion) return;
      if (unlockKey === this.#unlockKey) {
        this.#lockVersion = version; // written with the next change
        return;
      }
      const ring = must(this.#ring, "a manager's data keys");
      const addedKey =
        unlockKey !== "" && mayAddKey(ring.keys.length) ? newDataKey(this.#random) : undefined;
      const before = [this.#unlockKey, this.#previousUnlockKey, this.#lockVersion] as const;
      this.#previousUnlockKey = this.#unlockKey;
      this.#unlockKey = unlockKey;
      this.#lockVersion = version;
      try {
        await this.#write(addedKey === undefined ? ring.keys : [...ring.keys, addedKey]);
      } catch (error) {
        [this.#unlockKey, this.#previousUnlockKey, this.#lockVersion] = before;
        throw error;
      }
      if (addedKey !== undefined) ring.add(addedKey);
      this.#isNodeKeyStale = true;
      await this.#relockNodeKey();
    });
  }

  /**
   * Deletes the data keys and decrypts the private key, for a manager that became a worker or rejoins the
   * Raft group.
   */
  async becomeWorker(): Promise<void> {
    await this.#mutex.run("", async () => {
      // If the keys came back after a power cut, a manager that rejoins would take its log for lost.
      if (existsSync(this.#path)) await removeDurably(this.#path);
      if (await this.#keyFile.isLocked()) {
        await this.#keyFile.relock([this.#unlockKey, this.#previousUnlockKey], "");
      }
      const owner = this.#owner;
      this.close();
      this.#owner = owner;
    });
  }

  async #load(): Promise<void> {
    const isKeyLocked = await this.#keyFile.isLocked();
    // A worker may still have the data keys from when it was a manager. It does not need them.
    if (!isKeyLocked && (await this.#keyFile.loadLocked())?.role === "worker") return;
    const file = await this.#read();
    if (file?.isLocked === false) {
      this.#decryptKeys(file, "");
      // The daemon exited halfway through turning autolock off.
      if (isKeyLocked) await this.#relockNodeKey();
    } else {
      this.#isLocked = file !== undefined || isKeyLocked;
    }
  }

  // Re-encrypts the private key with the current unlock key, and then forgets the previous one. This also completes an
  // interrupted change of the unlock key.
  async #relockNodeKey(): Promise<void> {
    await this.#keyFile.relock([this.#unlockKey, this.#previousUnlockKey], this.#unlockKey);
    this.#isNodeKeyStale = false;
    if (this.#previousUnlockKey === "" || this.#ring === undefined) return;
    this.#previousUnlockKey = "";
    await this.#write(this.#ring.keys);
  }

  #decryptKeys(file: DataKeysFile, unlockKey: string): void {
    const secrets = file.open(unlockKey);
    if (secrets === undefined) throw new ClusterError("UNAUTHENTICATED", wrongKeyMessage);
    this.#unlockKey = unlockKey;
    this.#previousUnlockKey = secrets.previousUnlockKey;
    this.#lockVersion = file.owner.lockVersion;
    this.#ring = new DataKeys(secrets.keys, this.#random);
  }

  async #read(): Promise<DataKeysFile | undefined> {
    let text: string;
    try {
      text = await readFile(this.#path, "utf8");
    } catch (error) {
      if (errnoCode(error) === "ENOENT") return undefined;
      throw new ClusterError("DATA_LOSS", `${this.#path} cannot be read; put it back as it was`, {
        cause: error,
      });
    }
    const file = decodeDataKeys(text, this.#path);
    const { nodeId, clusterId } = must(this.#owner, "the owner of the keys");
    if (file.owner.clusterId !== clusterId || file.owner.nodeId !== nodeId) {
      throw new ClusterError(
        "DATA_LOSS",
        `${this.#path} is of node ${file.owner.nodeId} of cluster ${file.owner.clusterId}, not of this one; put back the file that was here`,
      );
    }
    await checkPrivate(this.#path);
    return file;
  }

  async #write(keys: DataKeys["keys"]): Promise<void> {
    const current = must(this.#owner, "the owner of the keys");
    const owner: DataKeysOwner = { ...current, lockVersion: this.#lockVersion };
    const secrets = { keys, previousUnlockKey: this.#previousUnlockKey };
    const text = encodeDataKeys(owner, secrets, this.#unlockKey, this.#random);
    await writeFileAtomic(this.#path, text, 0o600);
  }

  get #path(): string {
    return join(this.#options.certificates, "swarm-data-keys.json");
  }
}
