/**
 * The lag that Vitess reports for a replica. Its tablet polls MySQL, and while replication is not running adds the
 * time since the last known figure (vitessio/vitess, go/vt/vttablet/tabletserver/repltracker/poller.go). vtgate shows
 * that in `show vitess_replication_status` (`ShowVitessReplicationStatus` in go/vt/vtgate/executor.go).
 */

import type { WireResult } from "./backend.ts";
import type { MysqlServer } from "./mysql.ts";

const POLL_MS = 1_000;

export class ReplicationTracker implements Disposable {
  readonly #replica: MysqlServer;
  readonly #timer: NodeJS.Timeout;
  #known: { readonly seconds: number; readonly at: number } | undefined;

  constructor(replica: MysqlServer) {
    this.#replica = replica;
    this.#timer = setInterval(() => void this.#poll(), POLL_MS);
    void this.#poll();
  }

  /** The replica's row, with those of its columns that say which tablet it is and how far behind. */
  async status(): Promise<WireResult> {
    const row = {
      Keyspace: "app",
      Shard: "-",
      TabletType: "REPLICA",
      ReplicationLag: await this.#poll(),
    };
    const values = Object.values(row);
    return {
      fields: Object.keys(row).map((name) => ({ name, type: "VARCHAR", charset: 33 })),
      rows: [{
        lengths: values.map(({ length }) => String(length)),
        values: btoa(values.join("")),
      }],
    };
  }

  /** The lag in seconds as vtgate prints it: -1 if MySQL cannot be reached. */
  async #poll(): Promise<string> {
    const [row] = await this.#replica.query("show replica status").catch(() => []);
    if (row === undefined) return "-1";
    const seconds = row["Seconds_Behind_Source"] ?? row["Seconds_Behind_Master"];
    const now = performance.now();
    if (seconds !== undefined && seconds !== null) {
      this.#known = { seconds: Number(seconds), at: now };
    }
    if (this.#known === undefined) return "NULL";
    return String(this.#known.seconds + Math.floor((now - this.#known.at) / 1_000));
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
  }
}
