/** `npm run test:quota`: the store's commands on real Redis, beside those of the simulation. */

import process from "node:process";
import { parseArgs } from "node:util";
import { textOf } from "../../../scripts/page-table.ts";
import { startCluster } from "../../support/cluster/mod.ts";
import { type Day, FREE_PER_DAY, playDay } from "../simulation/invocations/quotas.ts";
import { SCHEMA } from "./application.ts";
import { CLIENT_NAMES } from "./clients.ts";
import { countCommands, type Halves } from "./count.ts";

const REPLICAS = ["healthy", "frozen", "refusing"] as const;
/** Chance decides whether a check falls into the run, so the real count may exceed the simulated one by both of these. */
const SLACK_RATIO = 0.25;
const SLACK_COMMANDS = 30;

const { values } = parseArgs({ options: { minutes: { type: "string", default: "12" } } });
const minutes = Number(values.minutes);
if (!Number.isInteger(minutes) || minutes < 1) {
  console.error("--minutes must be a whole number, 1 or more");
  process.exit(2);
}

async function countOnServers(replica: Day["replica"]): Promise<{ day: Day; real: Halves }[]> {
  await using cluster = await startCluster({ replicas: 1 });
  await cluster.primary.migrate(SCHEMA);
  await cluster.waitCaughtUp();
  if (replica === "frozen") cluster.replicas[0]?.freeze();
  if (replica === "refusing") await cluster.replicas[0]?.kill();
  const urls = cluster.nodes.map((node) => node.url());
  return await Promise.all(CLIENT_NAMES.map(async (clients) => ({
    day: { clients, store: "redis", replica },
    real: await countCommands(clients, urls, minutes * 60_000),
  })));
}

function cellsOf([first, second]: Halves): string[] {
  const perDay = second * 24 * 60 / (minutes / 2);
  return [`${first} + ${second}`, `${(100 * perDay / FREE_PER_DAY.redisCommands).toFixed(0)} %`];
}

console.error(`Counting for ${minutes} min, with a request in 30 s.`);
const rows: string[][] = [];
// The simulation replaces the process's timers, so it runs after the servers have stopped.
for (const { day, real } of (await Promise.all(REPLICAS.map(countOnServers))).flat()) {
  const { atHalf: { redisCommands: first }, atEnd: { redisCommands: all } } = await playDay(
    day,
    minutes / 60,
    1,
  );
  const isClose = real[0] > 0 && real[0] + real[1] <= all * (1 + SLACK_RATIO) + SLACK_COMMANDS;
  if (!isClose) process.exitCode = 1;
  rows.push([
    day.clients,
    day.replica,
    ...cellsOf(real),
    ...cellsOf([first, all - first]),
    isClose ? "ok" : "FAULT",
  ]);
}
console.log(
  `Billed commands in each half of the run, and the second half's rate as a share of Upstash's free quota.
The rate falls for minutes after a start, and for hours in an outage, so it overstates a day's use.

${textOf({ head: ["Clients", "Replica", "Real", "Rate", "Simulated", "Rate", "Result"], rows })}`,
);
