import type { Page } from "playwright-core";

export interface Frames {
  /** The number of frames in each second. */
  readonly perSecond: number[];
  readonly longestMs: number;
  /** How many tasks have appeared in the grid. */
  readonly newTasks: number;
}

export interface PageMemory {
  readonly heapMegabytes: number;
  readonly domNodes: number;
}

/** Loads the address, and returns the time from the navigation to the end of the first frame with all tasks. */
export async function paintMs(page: Page, address: string, tasks: number): Promise<number> {
  await page.goto("about:blank");
  await page.waitForTimeout(3000); // Without a page, the server forgets the cluster and must read it again.
  await page.goto(address, { waitUntil: "commit" });
  return await page.evaluate(`new Promise((resolve, reject) => {
    const frame = () => {
      if (document.querySelectorAll("a.cell").length >= ${tasks}) setTimeout(() => resolve(performance.now()));
      else if (performance.now() > 60000) reject(new Error("the tasks did not appear"));
      else requestAnimationFrame(frame);
    };
    requestAnimationFrame(frame);
  })`);
}

/** Counts animation frames. A page that is busy with an update misses some. */
export function countFrames(page: Page, seconds: number): Promise<Frames> {
  return page.evaluate(`new Promise((resolve) => {
    const result = { perSecond: Array(${seconds}).fill(0), longestMs: 0, newTasks: 0 };
    const seen = new WeakSet(document.querySelectorAll("a.cell"));
    const observer = new MutationObserver((records) => {
      for (const node of records.flatMap(({ addedNodes }) => [...addedNodes])) {
        if (node.matches?.("a.cell") && !seen.has(node)) result.newTasks += 1;
        seen.add(node);
      }
    });
    observer.observe(document.body, { childList: true, subtree: true });
    const start = performance.now();
    let last = start;
    const frame = () => {
      const now = performance.now();
      const second = Math.floor((now - start) / 1000);
      result.longestMs = Math.max(result.longestMs, now - last);
      last = now;
      if (second >= ${seconds}) {
        observer.disconnect();
        return resolve(result);
      }
      result.perSecond[second] += 1;
      requestAnimationFrame(frame);
    };
    requestAnimationFrame(frame);
  })`);
}

/** What stays after a garbage collection, including nodes that have left the document. */
export async function liveMemory(page: Page): Promise<PageMemory> {
  const session = await page.context().newCDPSession(page);
  await session.send("HeapProfiler.collectGarbage");
  const { usedSize } = await session.send("Runtime.getHeapUsage");
  const { nodes } = await session.send("Memory.getDOMCounters");
  await session.detach();
  return { heapMegabytes: usedSize / 1e6, domNodes: nodes };
}
