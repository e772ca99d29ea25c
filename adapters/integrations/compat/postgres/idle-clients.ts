/**
 * The holdfast clients that no tag is using. A tag takes one for as long as it has work, and has its `max` connections to
 * itself. The next tag with an equal configuration finds them open, so a `postgres(url)` that is never ended leaks none.
 *
 * In Workers each request has pools of its own, so there all tags of a configuration use one client at once.
 *
 * @module
 */

import type { Holdfast } from "../../../../mod.ts";
import { connect, postgres } from "../../../connectors/postgres/mod.ts";
import { isWorkerd } from "../../../connectors/postgres/connection/workerd.ts";
import { configKey, recentEntry } from "../../../shared/query-builders/config-key.ts";
import { type KnownAddress, knownAddress } from "../known-addresses.ts";
import type { ClientConfig } from "./config.ts";

/** The most idle clients of configurations that differ at most in their functions (our choice). */
const MAX_IDLE = 8;
/** The clients of an evicted configuration are closed by the garbage collector, once its tags are gone (our choice). */
const MAX_CONFIGURATIONS = 32;

interface IdleClient {
  readonly db: Holdfast;
  readonly key: string;
  readonly lastUser: Clients;
}

const idleByConfig = new Map<string, IdleClient[]>();

/** The clients as one tag sees them. */
export class Clients {
  readonly address: KnownAddress;
  readonly #config: ClientConfig;
  readonly #key: string;
  /** Oldest first. */
  readonly #idle: IdleClient[];

  constructor(config: ClientConfig) {
    this.#config = config;
    this.#key = configKey(config);
    // A function that is written into the call, as `onnotice: () => {}`, is another one in each request.
    const withoutFunctions = this.#key.replace(/#\d+/g, "");
    this.address = knownAddress(config.server.url);
    this.#idle = recentEntry(idleByConfig, withoutFunctions, () => [], MAX_CONFIGURATIONS);
  }

  take(): Holdfast {
    const idle = this.#idle;
    const own = idle.findLastIndex(({ lastUser }) => lastUser === this);
    const at = own >= 0 ? own : idle.findLastIndex(({ key }) => key === this.#key);
    const db = (at < 0 ? undefined : idle.splice(at, 1)[0]?.db) ?? this.#connect();
    if (isWorkerd) this.#add(db);
    return db;
  }

  giveBack(db: Holdfast): void {
    if (!isWorkerd) this.#add(db);
  }

  /** Closes the connections that this tag has used last. In Workers those are the request's, and the client stays. */
  async close(): Promise<void> {
    const isClosed = ({ key, lastUser }: IdleClient) =>
      isWorkerd ? key === this.#key : lastUser === this;
    const closed = this.#idle.filter(isClosed);
    if (!isWorkerd) { for (const one of closed) this.#idle.splice(this.#idle.indexOf(one), 1); }
    await Promise.all(closed.map(({ db }) => db.end({ timeout: Infinity })));
  }

  #connect(): Holdfast {
    const { server, pool, connectMs } = this.#config;
    const connector = Object.assign(postgres(server), {
      knownAddress: this.address,
      maxConnectWaitMs: connectMs,
    });
    return connect(connector, { pool, execution: { timeout: { connectionMs: connectMs } } });
  }

  #add(db: Holdfast): void {
    if (this.#idle.push({ db, key: this.#key, lastUser: this }) <= MAX_IDLE) return;
    const oldest = this.#idle.shift();
    if (!isWorkerd) void oldest?.db.close();
  }
}
