/**
 * The parts of a stream, over a WebSocket session.
 *
 * @module
 */

import type { Failure } from "../../../src/model/failure.ts";
import type { Answer, RawRow, Row } from "../../../src/model/result.ts";
import type { Transfer } from "../../../src/model/transfer.ts";
import { copyRefused } from "../../shared/postgres/protocol/failure.ts";
import { rowBytes } from "../../shared/postgres/types/rows/unread-text.ts";
import type { EncodedStatement } from "./http-query.ts";
import type { WebSocketSession } from "./websocket-session.ts";

/** Resolves to raw answers. The rows of a fetch go to its sink as they arrive, after `decode`. */
export async function runOnPortal(
  session: WebSocketSession,
  statement: EncodedStatement,
  transfer: Transfer,
  decode: (answer: Answer) => Answer,
): Promise<Answer[]> {
  if (!("portal" in transfer)) throw copyRefused("unsent");
  const { portal } = transfer;
  if (transfer.kind === "close") return await session.closePortal(portal);
  if (transfer.kind === "open") {
    const answers = await session.run(statement, portal);
    portal.source = answers[0]?.fields;
    portal.needsBatches = true;
    return answers;
  }
  const fields = portal.source as Answer["fields"];
  const arrived: RawRow[] = [];
  let failure: Failure | undefined;
  const flush = (): void => {
    const texts = arrived.splice(0);
    try {
      const { rows } = decode({ rows: texts as unknown as Row[], fields, rowsAffected: 0 });
      rows.forEach((row, at) => transfer.sink.push(row, rowBytes(texts[at] ?? [])));
    } catch (error) {
      failure = error as Failure;
      session.fail(failure);
    }
  };
  // The rows of one WebSocket message are decoded together, and before the request settles.
  const answers = await session.fetch(portal, transfer.maxRows, (row) => {
    if (arrived.push(row) === 1) void Promise.resolve().then(flush);
  });
  if (failure !== undefined) throw failure;
  return answers;
}
