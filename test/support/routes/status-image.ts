import type { TestImageOptions } from "../images/test-image.ts";

/** A server on port 80 with empty answers. `choose` is shell code that may read $path, and change $status from 200. */
export function statusImage(tag: string, choose: string) {
  const script = `cat > /answer <<'END'
#!/bin/sh
read -r method path rest
while read -r line && [ \${#line} -gt 1 ]; do :; done
status=200
${choose}
printf 'HTTP/1.1 %s X\\r\\nContent-Length: 0\\r\\nConnection: close\\r\\n\\r\\n' $status
END
chmod +x /answer
trap exit TERM
nc -ll -p 80 -e /answer &
wait
`;
  const files = { "run.sh": script };
  return { tag, cmd: ["/bin/sh", "/run.sh"], env: ["PATH=/bin"], files } satisfies TestImageOptions;
}
