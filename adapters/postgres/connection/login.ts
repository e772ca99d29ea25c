/**
 * The end of a login: proof that a server is there, and whose session answers.
 *
 * A pooler welcomes clients before it has a server. Found out here, nothing has been sent and a write may go elsewhere;
 * found out by the write itself, its fate is unknown.
 *
 * @module
 */

import { Failure } from "../../../src/model/failure.ts";
import type { Answer } from "../../../src/model/result.ts";
import type { Connection } from "../../../src/ports.ts";
import type { Ask } from "../admin/ask.ts";
import { PgBackend } from "../admin/server-processes.ts";
import { PgReplication } from "../admin/replication.ts";
import type { AsyncMessages } from "./async-messages.ts";
import { SCRIPT } from "./driver.ts";
import type { Framer } from "../protocol/frames.ts";
import type { Handshake, Pipelining } from "./handshake.ts";
import { WHICH_PROCESS, WHO_ANSWERS } from "./detect-pooler.ts";
import type { StatementRunner } from "./statements/run-statement.ts";

/** What is said to a question that is not understood, or that nobody may ask. */
export const UNTOLD: ReadonlySet<string> = new Set(["42883", "42501", "42601", "42P01", "0A000"]);

/** Logs in and asks what there is to ask; rejects with a `Failure` where nobody answers. */
export async function identifyServer(
  runner: StatementRunner,
  handshake: Handshake,
  pipelining: Pipelining | undefined,
): Promise<void> {
  const { target, asyncMessages, descriptions } = runner.parts;
  // An empty text costs nobody anything.
  const told = await handshake.run(asyncMessages.isPooled ? "" : WHO_ANSWERS, pipelining);
  // Further questions would wait for the read. Without them, what is in doubt counts as a pooler that keeps no statements.
  if (handshake.hasRead) return asyncMessages.servedBy(Number(told?.[0]), told?.[1]);
  handshake.release();
  if (runner.parts.socket.destroyed) return;
  if (!asyncMessages.isPooled) {
    const [processId, server] = told ?? await processOf(runner, WHICH_PROCESS) ?? [];
    asyncMessages.servedBy(processId === undefined ? undefined : Number(processId), server);
  }
  if (!asyncMessages.isPooled || !target.prepare || descriptions.isFollowed !== undefined) return;
  // Cloudflare promises it (blog.cloudflare.com/postgres-named-prepared-statements-supported-hyperdrive).
  descriptions.isFollowed = target.hyperdrive !== undefined || await renames(runner);
}

/** What a connection offers that has a session of its own. */
export function sessionFeatures(
  { isPooled, process }: AsyncMessages,
  put: Ask,
  framer: Framer,
): Pick<Connection, "replication" | "backend"> {
  if (isPooled) return {};
  const replication = new PgReplication(put);
  if (process === undefined) return { replication };
  return { replication, backend: new PgBackend(put, process, () => framer.received) };
}

/** `undefined`: what answers is no PostgreSQL, or lets nobody ask. */
async function processOf(
  runner: StatementRunner,
  question: string,
): Promise<readonly unknown[] | undefined> {
  try {
    const { rows: [row] } = await ask(runner, question);
    return Object.values(row ?? {});
  } catch (error) {
    if (error instanceof Failure && error.connection === "usable") return undefined;
    throw error;
  }
}

/** Whether the server knows a statement under another name than it was given here. */
async function renames(runner: StatementRunner): Promise<boolean> {
  let name = "";
  const { rows } = await new Promise<Answer>((resolve, reject) => {
    name = runner.queryOwnStatementName({ resolve, reject });
  });
  const names = rows.map((row) => Object.values(row)[0]);
  return names.length > 0 && !names.includes(name);
}

function ask(runner: StatementRunner, text: string): Promise<Answer> {
  return new Promise((resolve, reject) => {
    runner.runByDriver(text, [], { ...SCRIPT, raw: true }, { resolve, reject });
  });
}
