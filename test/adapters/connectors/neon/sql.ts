/**
 * One request to `/sql`, run on a real server the way Neon's proxy runs it: the extended protocol, every value as
 * text. Source: neondatabase/neon, `proxy/src/serverless/sql_over_http.rs`.
 */

import type { IncomingHttpHeaders } from "node:http";
import { setTimeout } from "node:timers/promises";
import { Client, DatabaseError, type QueryArrayResult } from "pg";
import { type Answered, ANSWERS, json, MAX_BYTES, says } from "./proxy/answers.ts";
import { databaseError, type IdleConnections, logIn } from "./proxy/connections.ts";
import {
  beginOf,
  loginOf,
  parameterText,
  type Payload,
  payloadOf,
  ProxyError,
  type Query,
} from "./proxy/request.ts";

export { type Answered, refused } from "./proxy/answers.ts";

/** The count is written as a signed integer (`libs/proxy/postgres-protocol2/src/message/frontend.rs`). */
export const MAX_PARAMETERS = 32_767;

/** A request under way; `cancel` is what the proxy does when its client hangs up. */
export interface Job {
  readonly answer: Promise<Answered>;
  cancel(): Promise<void>;
}

/** Runs the body of a request on the server at `port`. */
export function runSql(
  port: number,
  headers: IncomingHttpHeaders,
  body: string,
  idle?: IdleConnections,
): Job {
  let client: Client | undefined;
  let isGone = false;
  const work = async (): Promise<Answered> => {
    try {
      const [login, begin, payload] = [loginOf(headers), beginOf(headers), payloadOf(body)];
      if (headers["neon-raw-text-output"] !== "true") {
        return says(501, "The double speaks raw text only");
      }
      client = idle?.take(login) ?? await logIn(port, login);
      if (isGone) return ANSWERS.cancelled;
      const result = await run(client, payload, begin, headers["neon-array-mode"] === "true");
      if (idle !== undefined && !isGone) {
        const kept = client;
        client = undefined;
        await idle.put(login, kept).catch(() => kept.end());
      }
      return json(200, result);
    } catch (error) {
      if (error instanceof ProxyError) return error.answer;
      return error instanceof DatabaseError ? databaseError(400, error) : ANSWERS.lostCompute;
    } finally {
      await client?.end().catch(() => {});
    }
  };
  const answer = work();
  return {
    answer,
    cancel: async () => {
      isGone = true;
      let isOver = false;
      void answer.then(() => void (isOver = true));
      // A cancel that comes before its statement ends nothing.
      while (!isOver) {
        if (client !== undefined) await cancelOnce(client, port);
        await setTimeout(20);
      }
    },
  };
}

async function cancelOnce(client: Client, port: number): Promise<void> {
  const pid = (client as { readonly processID?: number }).processID;
  if (pid === undefined || pid === null) return;
  const { user = "", password, database = "" } = client;
  const other = new Client({ user, host: "127.0.0.1", port, password: password ?? "", database });
  other.on("error", () => {});
  await other.connect();
  await other.query("select pg_cancel_backend($1)", [pid]);
  await other.end();
}

/** The statements of a batch share the limit of the response, and commit only if it is kept (`BatchQueryData`). */
async function run(
  client: Client,
  payload: Payload,
  begin: string,
  arrayMode: boolean,
): Promise<unknown> {
  const written = { bytes: 0 };
  if ("query" in payload) return await one(client, { arrayMode, ...payload }, written);
  await client.query(begin);
  const results: unknown[] = [];
  for (const query of payload.queries) {
    results.push(await one(client, { arrayMode, ...query }, written));
  }
  await client.query("commit");
  return { results };
}

/** `query_to_json`. */
async function one(
  client: Client,
  { query, params = [], arrayMode }: Query,
  written: { bytes: number },
): Promise<unknown> {
  if (params.length > MAX_PARAMETERS) throw new ProxyError(ANSWERS.tooManyParameters);
  const config = {
    text: query,
    values: params.map(parameterText),
    rowMode: "array" as const,
    // Otherwise a statement without parameters could be several.
    queryMode: "extended",
    types: { getTypeParser: () => (text: string) => text },
  };
  const result = await new Promise<QueryArrayResult<(string | null)[]>>((resolve, reject) => {
    for (const event of ["copyInResponse", "copyOutResponse"]) {
      client.connection.removeAllListeners(event).on(
        event,
        () => reject(new ProxyError(ANSWERS.copy)),
      );
    }
    client.query(config).then(resolve, reject);
  });
  const { fields, command, rowCount } = result;
  const rows = result.rows.map((texts) => {
    // The size is checked before each row, so the last one may exceed it.
    if (written.bytes > MAX_BYTES) throw new ProxyError(ANSWERS.responseTooLarge);
    const row = arrayMode
      ? texts
      : Object.fromEntries(fields.map(({ name }, i) => [name, texts[i]]));
    written.bytes += Buffer.byteLength(JSON.stringify(row)) + 1;
    return row;
  });
  return { fields, rows, command: command ?? "", rowCount, rowAsArray: arrayMode };
}
