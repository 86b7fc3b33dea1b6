import assert from "node:assert/strict";
import type { Hosts } from "./hosts.ts";

const compose = `services:
  app:
    image: nginx:1.27
    entrypoint: [sh, -c, "cat /etc/note >/data/note; echo started; exec sleep 9999"]
    healthcheck: { disable: true }
    stop_signal: SIGKILL
    network_mode: none
    volumes: ["./note.txt:/etc/note:ro", "./data:/data", "/srv/notes:/made"]
    deploy: { placement: { constraints: [node.role==worker] } }`;

/** Needs a cluster of both hosts. Unlike other test hosts they share no file system, and the daemon has its systemd unit. */
export function checkProject(hosts: () => Hosts): void {
  it("deploys a project of Debian 12 with its files and folders to Debian 13", async () => {
    const output = await hosts().debian12.run(
      `set -e
      mkdir /tmp/notes && cd /tmp/notes
      echo '${compose}' >compose.yaml
      echo 'from the project' >note.txt
      skep deploy --resolve-image never
      until skep stack logs | grep started; do sleep 2; done
      skep volume cp data:/note fetched
      cat fetched
      skep stack rm notes
      until skep volume rm --cluster notes_data; do sleep 2; done`,
      280_000,
    );
    assert.match(output, /^from the project$/m);
    await hosts().debian13.run("test ! -e /tmp/notes && rmdir /srv/notes");
  });
}
