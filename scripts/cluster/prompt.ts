/**
 * Reads commands for a local cluster from the standard input, and shows the servers' states after each.
 *
 * @module
 */

import process from "node:process";
import { clearLine, createInterface, cursorTo } from "node:readline";
import type { Readable } from "node:stream";
import { messageOf } from "../../src/model/failure.ts";
import type { LocalCluster } from "./local-cluster.ts";

const HELP = `Type a command. A server is db1, db2 and so on, or "primary" or "replica".

  kill <server>      end it at once, as a crash does
  freeze <server>    let it accept connections and never answer
  thaw <server>      let a frozen server continue
  restart <server>   shut it down if it runs, and start it
  promote [server]   make a replica the primary, after a kill or a freeze
  rejoin [server]    make a server a replica, from a new copy of the primary (default: the old one)
  sql <statement>    run it on the primary
  status             show the servers
  quit               stop the servers and delete their data; so does Ctrl-C`;

const CHANGES = ["kill", "freeze", "thaw", "restart", "promote", "rejoin"] as const;
type Change = typeof CHANGES[number];

/** The server that a command means if it names none. */
const DEFAULT_SERVERS: Partial<Record<Change, string>> = {
  promote: "replica",
  rejoin: "old primary",
};

/** Returns a controller that aborts when the process is asked to end, so that it can clean up first. */
export function abortOnSignals(): AbortController {
  const stopped = new AbortController();
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => stopped.abort());
  return stopped;
}

/**
 * Runs one command at a time, until the input ends or `stopped` aborts. `quit`, Ctrl-C and Ctrl-D abort it. `logs` are
 * streams that are piped to the same terminal: the line that is being typed moves below their output.
 */
export async function takeCommands(
  cluster: LocalCluster,
  stopped: AbortController,
  logs: readonly Readable[] = [],
): Promise<void> {
  if (stopped.signal.aborted) return;
  console.log(`${HELP}\n\n${statusOf(cluster)}`);
  const input = createInterface({ input: process.stdin, output: process.stdout });
  stopped.signal.addEventListener("abort", () => input.close());
  // A terminal in raw mode sends Ctrl-C as a key, and readline closes for it, as for Ctrl-D.
  if (input.terminal) input.on("close", () => stopped.abort());
  const prompt = (): void => {
    if (input.terminal && !stopped.signal.aborted) input.prompt(true);
  };
  for (const log of input.terminal ? logs : []) {
    log.prependListener("data", () => {
      cursorTo(process.stdout, 0);
      clearLine(process.stdout, 0);
    }).on("data", prompt);
  }

  prompt();
  for await (const line of input) {
    if (["quit", "exit"].includes(line.trim())) stopped.abort();
    if (stopped.signal.aborted) break;
    console.log(await answer(cluster, line.trim()).catch(messageOf));
    prompt();
  }
  // A pipe that its writer keeps open would keep this process alive.
  process.stdin.destroy();
}

async function answer(cluster: LocalCluster, line: string): Promise<string> {
  const [command = ""] = line.split(/\s/, 1);
  const argument = line.slice(command.length).trim();
  await cluster.findPromotion();
  if (command === "" || command === "status") return statusOf(cluster);
  if (command === "help") return HELP;
  if (command === "sql") {
    if (argument === "") return "Add a statement, as in: sql select now()";
    const rows = await cluster.sql(argument);
    return rows.length === 0 ? "Done, no rows." : rows.map((row) => JSON.stringify(row)).join("\n");
  }
  const change = CHANGES.find((name) => name === command);
  if (change === undefined) {
    return `There is no command "${command}". Type help for the list, or put sql before a statement.`;
  }
  const server = argument === "" ? DEFAULT_SERVERS[change] : argument;
  if (server === undefined) return `Name the server, as in: ${change} primary`;
  await cluster[change](cluster.find(server));
  return statusOf(cluster);
}

function statusOf(cluster: LocalCluster): string {
  return cluster.describe().map((line) => `  ${line}\n`).join("");
}
