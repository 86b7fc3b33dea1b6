import { get } from "node:http";

// Asks for a page 100 times a second, each time on a new connection, until its standard input ends. It prints each
// answer that is new, "lost REASON" for each request without one, and at the end "sent COUNT".
// Usage: visitor-main URL

const intervalMs = 10;
const timeoutMs = 5_000;
const [url = ""] = process.argv.slice(2);
const seen = new Set<string>();
let sent = 0;

const timer = setInterval(() => {
  sent += 1;
  ask().then(
    (answer) => {
      if (!seen.has(answer)) print(answer);
      seen.add(answer);
    },
    (error: unknown) => print(`lost ${error}`),
  );
}, intervalMs);

process.stdin.resume().on("end", () => {
  clearInterval(timer);
  print(`sent ${sent}`);
});

function ask(): Promise<string> {
  return new Promise((resolve, reject) => {
    get(url, { agent: false, signal: AbortSignal.timeout(timeoutMs) }, (answer) => {
      let text = "";
      answer.on("data", (chunk) => {
        text += chunk;
      });
      answer.on("error", reject).on("end", () => {
        if (answer.statusCode === 200) resolve(text.trim());
        else reject(new Error(`status ${answer.statusCode}`));
      });
    }).on("error", reject);
  });
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
