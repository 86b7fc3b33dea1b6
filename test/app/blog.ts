import assert from "node:assert/strict";
import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import type { TestHost } from "../support/cluster/test-hosts.ts";
import { debianRoot } from "./debian-base.ts";

const trim = `cd "$1"
rm -rf usr/share/doc/* usr/share/man/* usr/share/locale/* usr/share/perl usr/share/zoneinfo/right var/lib/mysql/*
rm -rf usr/lib/*/libperl* usr/lib/*/perl usr/lib/*/gconv usr/bin/aria_* usr/bin/myisam* usr/lib/galera
cd usr/bin
rm -f innochecksum mariadb-binlog mariadb-conv mariadb-dump mariadb-import mariadb-plugin mariadb-show mariadb-slap`;

const [user, password] = ["author", "a-long-password-1"];

/** The cached archive of a Debian 12 with its packages of WordPress, Apache and MariaDB. */
export async function wordpressRoot(): Promise<string> {
  const packages = ["wordpress", "apache2", "libapache2-mod-php", "php-xml", "mariadb-server"];
  return join(await debianRoot("wordpress", packages, trim), "root.tar");
}

/** A WordPress on port 8080 of a host, as its author and its visitors see it. */
export class Blog {
  readonly #host: TestHost;

  constructor(host: TestHost) {
    this.#host = host;
  }

  /** Rejects unless the answer is a success. Each call has its own connection, so the replicas take turns. */
  request(path: string, ...flags: string[]): Promise<string> {
    const curl = [
      "curl",
      "--fail",
      "--silent",
      "--show-error",
      "--noproxy",
      "*",
      "--max-time",
      "120",
    ];
    return this.#host.exec([...curl, ...flags, `http://${this.#host.ip}:8080${path}`]);
  }

  async install(): Promise<void> {
    const form = new URLSearchParams([
      ["weblog_title", "Blog"],
      ["user_name", user],
      ["admin_password", password],
      ["admin_password2", password],
      ["admin_email", "author@blog.test"],
    ]);
    assert.match(
      await this.request("/wp-admin/install.php?step=2", "--data", String(form)),
      /Success!/,
    );
  }

  /** Adds a text file to the media library, and resolves with its path on the site. */
  async upload(name: string, text: string): Promise<string> {
    const members = Object.entries({ name, type: "text/plain", bits: text }).map(
      ([key, value]) => `<member><name>${key}</name><value>${value}</value></member>`,
    );
    const values = ["1", user, password, `<struct>${members.join("")}</struct>`];
    const params = values.map((value) => `<param><value>${value}</value></param>`).join("");
    const call = `<?xml version="1.0"?><methodCall><methodName>wp.uploadFile</methodName><params>${params}</params></methodCall>`;
    const answer = await this.request("/xmlrpc.php", "--data-binary", call);
    return must(/\/wp-content\/uploads\/[^<]+/.exec(answer)?.[0], `a path in ${answer}`);
  }

  /** The paths of the uploads that the database knows. */
  async library(): Promise<string[]> {
    const media: { guid: { rendered: string } }[] = JSON.parse(
      await this.request("/?rest_route=/wp/v2/media"),
    );
    return media.map(({ guid }) => new URL(guid.rendered).pathname);
  }
}
