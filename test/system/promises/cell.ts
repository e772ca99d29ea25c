/** One set-up with one kind of client, as a row of the table uses it. */

import { isDeepStrictEqual } from "node:util";
import { until } from "../../support/cluster/mod.ts";
import type { Call, Outcome } from "./application.ts";
import type { Database } from "./databases.ts";
import type { Send } from "./setups.ts";

export class Cell {
  readonly title: string;
  readonly #database: Database;
  readonly #send: Send;

  constructor(title: string, database: Database, send: Send) {
    this.title = title;
    this.#database = database;
    this.#send = send;
  }

  request(call: Call, cookie: string = ""): Promise<Response> {
    return this.#send({ method: "POST", body: JSON.stringify(call), headers: { cookie } });
  }

  async call(call: Call, cookie?: string): Promise<Outcome> {
    return await (await this.request(call, cookie)).json();
  }

  /** Makes a call that has to succeed for the row to go on. */
  async write(key: string): Promise<void> {
    const outcome = await this.call({ write: key });
    if (outcome !== "written") throw new Error(`${this.title}: ${JSON.stringify(outcome)}`);
  }

  /** Repeats a read until it has this outcome. On a busy machine a single read may leave a healthy replica. */
  async readUntil(wanted: Outcome, read: () => Promise<Outcome>): Promise<void> {
    let last: Outcome | undefined;
    await until(async () => isDeepStrictEqual(last = await read(), wanted), {
      what: `${this.title} to read ${JSON.stringify(wanted)}`,
      timeoutMs: 30_000,
      everyMs: 200,
      detail: () => `The last read: ${JSON.stringify(last)}`,
    });
  }

  /** How many rows with this key the primary has, asked without holdfast. */
  async stored(key: string): Promise<number> {
    return (await this.#database.primary.query(`select 1 from note where name = '${key}'`)).length;
  }
}
