/**
 * Entry point of the child process: runs one job and sends the result to the parent, which then kills the process.
 *
 * @module
 */

import process from "node:process";
import { failoverTurn } from "../failover/turn.ts";
import { slowTurn } from "../slow/turn.ts";
import type { FromChild, Job, ToChild } from "./messages.ts";

let resume: (at: number) => void = () => {};

function send(message: FromChild): void {
  process.send?.(message);
}

function reportWarm(): Promise<number> {
  return new Promise((resolve) => {
    resume = resolve;
    send({ kind: "warm" });
  });
}

function turn(job: Job): Promise<unknown> {
  switch (job.part) {
    case "slow":
      return slowTurn(job, reportWarm);
    case "failover":
      return failoverTurn(job, reportWarm);
    default:
      return job satisfies never;
  }
}

async function runJob(job: Job): Promise<void> {
  try {
    send({ kind: "done", sample: await turn(job) });
  } catch (error) {
    send({ kind: "failed", error: error instanceof Error ? error.message : String(error) });
  }
}

process.on("message", (message: ToChild) => {
  switch (message.kind) {
    case "job":
      void runJob(message.job);
      break;
    case "goOn":
      resume(message.at);
      break;
    default:
      message satisfies never;
  }
});
// Exit with the parent, to leave no orphan process.
process.on("disconnect", () => process.exit(1));
