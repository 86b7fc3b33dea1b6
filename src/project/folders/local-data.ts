import { basename } from "node:path";

// How to tell what a program has written on the developer's machine from the files of the project.

const folderMarks = [
  /^PG_VERSION$/,
  /^(ibdata1|ib_logfile0|aria_log_control|mysql\.ibd)$/,
  /^(WiredTiger(\.wt)?|mongod\.lock)$/,
  /^MANIFEST-\d{6}$/, // LevelDB and RocksDB
  /^(node\.lock|segments_[0-9a-z]{1,4})$/, // Elasticsearch and Lucene
  /^(chunks_head|queries\.active)$/, // Prometheus
  /^preprocessed_configs$/, // ClickHouse
  /^(mnesia|meta\.properties)$/, // RabbitMQ and Kafka
  /^(\.minio\.sys|influxd\.bolt|_dbs\.couch|neostore|raft_state\.json)$/,
];
const databaseName =
  /\.(sqlite3?|rdb|aof|aof\.manifest|duckdb|mdb|mdf|ldf|ibd|bolt|wal)$|\.(sqlite3?|db3?)-(wal|shm|journal)$/i;
const dataFolder =
  /(^|[/_.-])(\w*data|db|database|uploads?|storage|media|files|photos|pictures|documents|attachments|backups?|dumps?|logs?|cache|sessions|state|mail)\//i;
const sourceName =
  /\.(cfg|cnf|conf|hcl|ini|properties|template|toml|ya?ml|sh|css|html|[cm]?[jt]sx?|php|py|rb)$|(^|\/)((config|settings)(\.json|\.xml)?|Caddyfile|Dockerfile|\.htaccess|readme[.\w]*)$/i;
const assetName = /\.(png|jpe?g|gif|webp|avif|ico|woff2?|ttf|otf|eot|mo|jar|wasm)$/i;
const placeholders = /^(\.(git)?keep|\.gitignore|\.empty|\.placeholder|\.DS_Store|Thumbs\.db)$/;

/** Pure: whether a folder with these entries belongs to a database as a whole. */
export function isDatabaseFolder(names: readonly string[]): boolean {
  return names.some((name) => folderMarks.some((mark) => mark.test(name)));
}

/** Pure: `head` returns the first bytes. Zones of name servers are text files that end in .db too. */
export function isDatabaseFile(name: string, size: number, head: () => Buffer): boolean {
  if (size === 0 || isPlaceholder(name)) return false;
  if (databaseName.test(name)) return true;
  if (/\.db3?$/i.test(name)) return head().includes(0) || !/\s(SOA|IN)\s/.test(String(head()));
  return size % 512 === 0 && head().toString("latin1", 0, 16) === "SQLite format 3\0";
}

/**
 * Pure: without git, the first of a mount's files that does not pass for one of the project. Settings and code do.
 * Outside of folders with names like "uploads", so do other text, and pictures and fonts that come with code.
 */
export function firstDoubtful(
  paths: readonly string[],
  isBinary: (path: string) => boolean,
): string | undefined {
  const hasSources = paths.some((path) => sourceName.test(path));
  return paths.find((path) => {
    if (sourceName.test(path) || isPlaceholder(basename(path))) return false;
    // The scripts that set up a database often lie in ./db.
    if (/\.sql$/i.test(path)) return /backup|dump/i.test(path);
    if (dataFolder.test(path) || /\.(dat|log|pid|jsonl)$/i.test(path)) return true;
    return assetName.test(path) ? !hasSources : isBinary(path);
  });
}

/** Whether a folder with only such files counts as empty. */
export function isPlaceholder(name: string): boolean {
  return placeholders.test(name);
}

/** Whether a file that git ignores is more likely a program's state than a setting with passwords. */
export function isStateName(name: string): boolean {
  return /\.(db3?|dat|log|pid|pyc)$/i.test(name);
}

/** Whether a missing path is plainly meant to be a file. Folders have names such as conf.d and example.com. */
export function isFileName(name: string): boolean {
  return /^\.(env|htpasswd)$|^Caddyfile$|.\.(cfg|cnf|conf|crt|env|hcl|html|ini|js|json|key|pem|php|properties|py|rb|sh|sql|sqlite3?|template|toml|txt|xml|ya?ml)$/.test(
    name,
  );
}
