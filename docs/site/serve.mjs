// Serves the built site to this machine only, which `vitepress preview` cannot do.
// Usage: serve.mjs [FOLDER [PORT]], with the FOLDER of build.mjs.
import { join, resolve } from "node:path";
import { preview } from "vite";

const server = await preview({
  configFile: false,
  appType: "mpa",
  build: { outDir: resolve(process.argv[2] ?? join(import.meta.dirname, "dist"), "html") },
  preview: { host: "127.0.0.1", port: Number(process.argv[3] ?? 4173) },
});
console.log(`The manual is at ${server.resolvedUrls.local[0]}`);
