/** Three writes: one commits and loses its answer, one finds no server until its timeout, and one succeeds. */

import { until } from "../../../support/cluster/mod.ts";
import { newKey, type Outcome } from "../application.ts";
import type { Cell } from "../cell.ts";
import { inAll, type Row, type Stage } from "../row.ts";

/** What the caller was told, beside what the primary has. */
interface Write {
  readonly executed: string;
  readonly stored: number;
}

interface Sent {
  readonly cell: Cell;
  readonly key: string;
  readonly outcome: Outcome;
}

/** By default the write would wait for 29 s. */
const TIMEOUT_MS = 2_000;

const LOST: Write = { executed: "unknown", stored: 1 };
const UNSENT: Write = { executed: "no", stored: 0 };
const ACKNOWLEDGED: Write = { executed: "yes", stored: 1 };

export const writeOutcome: Row<readonly Write[]> = {
  title: "says whether a write ran",
  options: {},
  hasProxy: true,
  holds: [LOST, UNSENT, ACKNOWLEDGED],
  limits: [{
    setups: ["Transaction pooler"],
    kind: "warm",
    verdict: "partly",
    because:
      "A pooler without a server can take a write and hold it, and run it after the call's " +
      'timeout. So that call says `executed: "unknown"`, where over TCP it says `"no"`.',
    // PgBouncer refuses it instead if a health check came first, and has found the server down.
    seen: [{ executed: "unknown", stored: 0 }, { executed: "unknown", stored: 1 }, UNSENT].map(
      (held) => [LOST, held, ACKNOWLEDGED],
    ),
  }],
  async play(stage) {
    const { cells, databases, proxies } = stage;
    const lost = await loseAnswers(stage);
    await inAll(proxies, (proxy) => proxy.behave({ kind: "refuse" }));
    await until(() => proxies.every(({ open }) => open === 0), { what: "the connections' end" });
    // A write on a connection whose end has not been read yet would be ambiguous. Any round trip lets this process read it.
    await inAll(databases, ({ primary }) => primary.query("select 1"));
    const unsent = await inAll(cells, (cell) => send(cell, { timeoutMs: TIMEOUT_MS }));
    await inAll(proxies, (proxy) => proxy.behave({ kind: "pass" }));
    const acknowledged = await inAll(cells, (cell) => send(cell));
    // Counted last, so that a write that was repeated or delivered late shows.
    const all = [...lost, ...unsent, ...acknowledged];
    return await inAll(cells, (cell) => inAll(all.filter((sent) => sent.cell === cell), judge));
  },
};

/** The writes wait in the server for a lock. Then they commit, and their connections break at the first byte back. */
async function loseAnswers({ cells, databases, proxies }: Stage): Promise<readonly Sent[]> {
  await using locks = new AsyncDisposableStack();
  for (const database of databases) locks.use(await database.lockGate());
  const sent = inAll(cells, (cell) => send(cell, { isGated: true }));
  await until(async () => {
    const counts = await inAll(databases, (database) => database.countGated());
    return counts.reduce((sum, count) => sum + count) === cells.length;
  }, { what: "every write to wait for the lock" });
  await inAll(proxies, (proxy) => proxy.behave({ kind: "cut", afterBytes: 0 }, "existing"));
  await locks.disposeAsync();
  return await sent;
}

async function send(cell: Cell, how: { isGated?: true; timeoutMs?: number } = {}): Promise<Sent> {
  const key = newKey();
  return { cell, key, outcome: await cell.call({ write: key, ...how }) };
}

async function judge({ cell, key, outcome }: Sent): Promise<Write> {
  const executed = typeof outcome === "object" && "executed" in outcome ? outcome.executed : "yes";
  return { executed, stored: await cell.stored(key) };
}
