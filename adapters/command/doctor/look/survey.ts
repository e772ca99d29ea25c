/**
 * Finds the servers that one address leads to. A load balancer does not name them, so several connections are opened,
 * and each is asked where it has arrived.
 *
 * @module
 */

import type { Connection, Failure } from "../../../../mod.ts";
import { SERVER } from "../../../postgres/admin/server-processes.ts";
import { isFull } from "../checks/way.ts";
import type { Account, PoolMode } from "../facts.ts";
import { accountOf } from "./account.ts";
import { answerOf, askOver, failureIn } from "./questions.ts";

/**
 * The connections of the first round, and of a second one if there are several servers. A balancer that chooses one of
 * two at random sends these 8 to the server that is already known in 1 of 256 runs.
 */
const ROUNDS = [8, 16];
/**
 * Connections stay open together: else "least connections" would choose the same server each time, and a pooler would
 * lend the same session. The application may be waiting for a session meanwhile, so this is the limit.
 */
const HOLD_MS = 500;

const WHICH_SERVER = `select ${SERVER}, random() as uncached`;

/** Opens the `index`th connection of a survey. */
export type Open = (index: number) => Promise<Connection>;

export interface Survey {
  /** One for each server. */
  readonly accounts: readonly [Account, ...Account[]];
  /** How many connections were tried. */
  readonly tried: number;
  /** Of those that found no working server. */
  readonly failures: readonly Failure[];
}

/**
 * Never rejects.
 *
 * @param first what the first connection was told, which is closed by now
 */
export async function survey(
  open: Open,
  first: Account,
  pooler: PoolMode | undefined,
): Promise<Survey> {
  // A pooler keeps to its own limit of sessions.
  const width = pooler === undefined ? spareConnections(first) : Infinity;
  if (width < 1 || !hasOneRole(first) || pooler === "statement") {
    return { accounts: [first], tried: 0, failures: [] };
  }
  const visits = new Visits(open, pooler !== undefined);
  // Through a pooler, each answer to the first connection may be another server's.
  if (pooler === undefined) visits.accounts.set(first.role.server, first);
  for (const size of ROUNDS) {
    for (let left = size; left > 0; left -= width) await visits.together(Math.min(left, width));
    if (visits.accounts.size < 2) break;
  }
  const [one = first, ...others] = [...visits.accounts.values()].filter((it) => it !== undefined);
  return { accounts: [one, ...others], tried: visits.tried, failures: visits.failures };
}

/** Every node of a distributed database (CockroachDB, YugabyteDB) calls itself a primary, and rightly so. */
function hasOneRole({ settings, role }: Account): boolean {
  return role.server !== undefined && settings.versionNumber > 0 &&
    !settings.version.includes("-YB-");
}

/** Half of what is free, the connection that counted included: the application keeps the rest. */
export function spareConnections({ vitals, settings }: Account): number {
  const left = (limit: number, used: number): number => limit < 0 ? Infinity : limit - used;
  const free = Math.min(
    left(vitals.connectionsMax ?? -1, vitals.connectionsUsed ?? 0),
    left(settings.roleLimit, settings.roleConnections),
    left(settings.databaseLimit, settings.databaseConnections),
  );
  return Math.floor((free + 1) / 2);
}

class Visits {
  /** By server; `undefined`: one connection is asking it. */
  readonly accounts = new Map<unknown, Account | undefined>();
  readonly failures: Failure[] = [];
  tried = 0;
  readonly #open: Open;
  readonly #isPooled: boolean;

  constructor(open: Open, isPooled: boolean) {
    this.#open = open;
    this.#isPooled = isPooled;
  }

  async together(size: number): Promise<void> {
    const hold = new Hold(size);
    await Promise.all(Array.from({ length: size }, () => this.#visit(hold)));
    hold.end();
  }

  async #visit(hold: Hold): Promise<void> {
    let connection: Connection | undefined;
    try {
      connection = await this.#open(this.tried++);
      await this.#stay(connection, hold);
    } catch (error) {
      const failure = failureIn(error);
      if (this.#meansNoServer(failure)) this.failures.push(failure);
    } finally {
      await connection?.close();
    }
  }

  async #stay(connection: Connection, hold: Hold): Promise<void> {
    const ask = askOver(connection);
    if (this.#isPooled) {
      // A refusal would end the transaction. The connection remembers what is refused, and does not ask that again.
      await answerOf(connection, connection.inspect());
      await answerOf(connection, connection.measure?.() ?? Promise.resolve({}));
      await ask("begin");
    }
    try {
      const server = await ask(WHICH_SERVER);
      hold.arrive();
      if (!this.accounts.has(server)) await this.#examine(server, connection);
      await hold.over;
    } finally {
      // A pooler closes a session whose client leaves within a transaction.
      if (this.#isPooled && connection.usable) await ask("rollback");
    }
  }

  async #examine(server: unknown, connection: Connection): Promise<void> {
    this.accounts.set(server, undefined);
    try {
      this.accounts.set(server, await accountOf(connection));
    } catch (error) {
      // The next connection that gets there tries again.
      this.accounts.delete(server);
      throw error;
    }
  }

  /** Not what this many connections cause themselves: a limit that is reached, a wait for a pooler's session. */
  #meansNoServer(failure: Failure): boolean {
    return !this.#isPooled && !isFull(failure);
  }
}

/** Over when all have arrived, or {@link HOLD_MS} after the first one did. */
class Hold {
  readonly over: Promise<void>;
  #resolve: () => void = () => {};
  #missing: number;
  #timer: NodeJS.Timeout | undefined;

  constructor(size: number) {
    this.#missing = size;
    this.over = new Promise((resolve) => this.#resolve = resolve);
  }

  arrive(): void {
    this.#timer ??= setTimeout(this.#resolve, HOLD_MS);
    if (--this.#missing === 0) this.end();
  }

  end(): void {
    clearTimeout(this.#timer);
    this.#resolve();
  }
}
