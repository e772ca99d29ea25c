/** A Worker with a client for each URL. It runs a statement, and answers with its outcome and the health checks so far. */

import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import type { Holdfast } from "../../../mod.ts";

const clients = new Map<string, { db: Holdfast; checks: number }>();

function clientOf(url: string) {
  const client = { db: connect(url, { probe: { doubtAfterMs: 60_000 } }), checks: 0 };
  client.db.on("probe", () => void client.checks++);
  return client;
}

export default {
  async fetch(
    request: Request,
    _env: unknown,
    ctx: { waitUntil(work: Promise<unknown>): void },
  ): Promise<Response> {
    const { url, text } = await request.json() as { url: string; text: string };
    const client = clients.get(url) ?? clientOf(url);
    clients.set(url, client);
    const session = client.db.session({ ctx });
    const outcome = await session.query(text).then(({ rows }) => rows, ({ code }) => code);
    await session.close();
    return Response.json({ outcome, checks: client.checks });
  },
};
