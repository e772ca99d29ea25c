/**
 * One turn, in a process of its own: takes a `StreamsJob` as its argument, and prints a `StreamsSample`.
 *
 * @module
 */

import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { type Item, openDriver } from "./drivers.ts";
import type { StreamsJob, StreamsSample } from "./measure.ts";

const CHUNK_ROWS = 1_000;
/** A slow consumer stops so often, each time for as long as the server needs for all rows in between, or longer. */
const STOPS = 10;
const STOP_MS_PER_ROW = 0.001;

const { driver: name, url, task, rows, isSlow } = JSON.parse(process.argv[2] ?? "") as StreamsJob;
const driver = await openDriver(name, url);
const select = `select * from source limit ${rows}`;

/** Made once: to make a text of each row's number takes V8 40 MB by itself, without any driver. */
const names = Array.from({ length: CHUNK_ROWS }, (_, at) => `the customer with the number ${at}`);

function* items(count: number): Generator<Item> {
  for (let id = 1; id <= count; id++) {
    yield { id, name: names[id % CHUNK_ROWS] ?? "", score: id / 4 };
  }
}

/** As an application writes it for a driver that takes only the text format. */
function* texts(count: number): Generator<string> {
  let text = "";
  for (const { id, name, score } of items(count)) {
    text += `${id}\t${name.replace(/[\\\t\n\r]/g, "\\$&")}\t${score}\n`;
    if (id % CHUNK_ROWS > 0 && id < count) continue;
    yield text;
    text = "";
  }
}

async function consume<T>(source: AsyncIterable<T>, rowsIn: (item: T) => number): Promise<void> {
  let count = 0;
  let stopAt = isSlow ? 2 : Infinity;
  for await (const item of source) {
    if ((count += rowsIn(item)) < stopAt) continue;
    stopAt += rows / STOPS;
    await sleep(STOP_MS_PER_ROW * rows / STOPS);
  }
  if (count !== rows) throw new Error(`${count} of ${rows} rows have come`);
}

function linesIn({ buffer, byteOffset, length }: Uint8Array): number {
  const bytes = Buffer.from(buffer, byteOffset, length);
  let count = 0;
  for (let at = bytes.indexOf(10); at >= 0; at = bytes.indexOf(10, at + 1)) count++;
  return count;
}

const chunk = Buffer.from([...texts(CHUNK_ROWS)].join(""));
let peakBytes = 0;
const noteMemory = (): void => void (peakBytes = Math.max(peakBytes, process.memoryUsage().rss));
setInterval(noteMemory, 20);
const startedAt = performance.now();
if (task === "stream") {
  await consume(driver.stream(select), (got) => Array.isArray(got) ? got.length : 1);
} else if (task === "copy out") {
  await consume(await driver.copyOut(`copy (${select}) to stdout`), linesIn);
} else if (task === "copy in") {
  await driver.copyIn(new Array<Uint8Array>(rows / CHUNK_ROWS).fill(chunk));
} else await (driver.copyRows?.(items(rows)) ?? driver.copyIn(texts(rows)));
noteMemory();
const sample: StreamsSample = { ms: performance.now() - startedAt, peakMb: peakBytes / 1e6 };
process.stdout.write(JSON.stringify(sample), () => process.exit());
