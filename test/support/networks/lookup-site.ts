// Shell scripts for the two services of a site, which answers "rows" at /cgi-bin/ask.

/** The service must be named db. */
export const database = "mkdir /w; echo rows >/w/index.html; exec httpd -f -h /w";

/** Looks up the database for each request, and answers only with its help. */
export const application = `mkdir -p /w/cgi-bin; cat >/w/cgi-bin/ask <<'END'
#!/bin/sh
ip=$(nslookup -type=a db. | sed -n 's/^Address: \\(10\\..*\\)/\\1/p')
[ -n "$ip" ] && rows=$(wget -qO- "http://$ip/") || printf 'Status: 502 No database\\r\\n'
printf 'Content-Type: text/plain\\r\\n\\r\\n%s' "$rows"
END
chmod +x /w/cgi-bin/ask; exec httpd -f -h /w`;
