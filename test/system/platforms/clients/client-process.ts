/**
 * One application. Each has a process of its own: a driver that reconnects in a tight loop must not delay the timers
 * of another. It says `working` after its first writes, answers any message with its history, and ends with its parent.
 */

import process from "node:process";
import { instant } from "../../../../bench/instant.ts";
import { until } from "../../../support/cluster/wait.ts";
import type { History, Note } from "../history.ts";
import type { Driver } from "../ways.ts";
import type { Connect } from "./application.ts";
import type { Assignment } from "./client.ts";
import { Workload } from "./workload.ts";

/** Enough requests for the pools to be open and the replicas to be known. */
const WARM_UP_WRITES = 10;

const LOAD: Readonly<Record<Driver, () => Promise<{ readonly connect: Connect }>>> = {
  "holdfast": () => import("./holdfast.ts"),
  "pg": () => import("./pg.ts"),
  "postgres.js": () => import("./postgres-js.ts"),
};

process.on("disconnect", () => process.exit());

const { contestant, target, prefix }: Assignment = JSON.parse(process.argv[2] ?? "");
const events: Note[] = [];
const crashes: Note[] = [];
const { connect } = await LOAD[contestant.driver]();
const application = connect(target, (text) => events.push({ at: instant(), text }), contestant);
const workload = new Workload(application, prefix);

await until(() => workload.written >= WARM_UP_WRITES, {
  what: "the first writes",
  timeoutMs: 30_000,
  everyMs: 100,
  detail: () => workload.calls.findLast(({ failure }) => failure)?.failure?.message ?? "",
});
process.on("uncaughtException", (error) => {
  crashes.push({ at: instant(), text: error.stack ?? String(error) });
});
process.once("message", () => {
  void workload.stop().then(() => {
    const history: History = { ...contestant, calls: workload.calls, events, crashes };
    process.send?.(history);
  });
});
process.send?.("working");
