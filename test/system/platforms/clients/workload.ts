/**
 * Requests arrive at a fixed rate, whether or not the earlier ones were answered, as they do at a web server.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { instant } from "../../../../bench/instant.ts";
import type { Call, CallKind, Failure } from "../history.ts";
import { acknowledgements } from "../judge.ts";
import { type Application, DEADLINE_MS, type Request } from "./application.ts";

/** Writing and reading requests take turns, so a pause is measured to twice this. */
const REQUEST_EVERY_MS = 100;

/** What a user's browser keeps between requests. */
interface Cookie {
  readonly number: number;
  readonly key: string;
  readonly bookmark: string | undefined;
}

export class Workload {
  readonly calls: Call[] = [];
  readonly #application: Application;
  readonly #prefix: string;
  readonly #timer: NodeJS.Timeout;
  #requests = 0;
  #open = 0;
  #cookie: Cookie | undefined;

  /** Begins at once. `prefix` makes the keys unique among all clients and events. */
  constructor(application: Application, prefix: string) {
    this.#application = application;
    this.#prefix = prefix;
    this.#timer = setInterval(() => void this.#serve(this.#requests++), REQUEST_EVERY_MS);
  }

  /** How many writes were acknowledged. */
  get written(): number {
    return acknowledgements(this.calls).length;
  }

  /** Begins no more requests, and lets the open ones reach their deadline: its error says what they waited for. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    const deadline = instant() + DEADLINE_MS;
    while (this.#open > 0 && instant() < deadline) await sleep(REQUEST_EVERY_MS);
  }

  async #serve(number: number): Promise<void> {
    this.#open++;
    if (number % 2 === 0) await this.#write(number);
    else if (this.#cookie !== undefined) await this.#readBy(this.#cookie);
    this.#open--;
  }

  async #write(number: number): Promise<void> {
    const key = `${this.#prefix} ${number}`;
    const request = this.#application(this.#cookie?.bookmark);
    if (!await this.#record("write", key, () => request.write(key).then(() => undefined))) return;
    // Only the first read after a write is likely to find a replica behind, so the two kinds take turns at that.
    const readsItself = number % 4 === 0;
    if (readsItself) await this.#record("read", key, () => request.read(key));
    const cookie = await this.#cookieOf(request, number, key);
    if (cookie === undefined) return;
    if (number > (this.#cookie?.number ?? -1)) this.#cookie = cookie;
    if (!readsItself) await this.#readBy(cookie);
  }

  async #cookieOf(request: Request, number: number, key: string): Promise<Cookie | undefined> {
    let cookie: Cookie | undefined;
    await this.#record("bookmark", key, async () => {
      cookie = { number, key, bookmark: await request.bookmark() };
      return undefined;
    });
    return cookie;
  }

  async #readBy({ key, bookmark }: Cookie): Promise<void> {
    await this.#record("read by bookmark", key, () => this.#application(bookmark).read(key));
  }

  /** Says whether the call succeeded. It is on record from its beginning, in case it never ends. */
  async #record(
    kind: CallKind,
    key: string,
    call: () => Promise<Call["sighting"]>,
  ): Promise<boolean> {
    const begun: Call = { kind, key, beganAt: instant() };
    const index = this.calls.push(begun) - 1;
    try {
      const sighting = await call();
      this.calls[index] = { ...begun, endedAt: instant(), sighting };
      return true;
    } catch (error) {
      this.calls[index] = { ...begun, endedAt: instant(), failure: failureOf(error) };
      return false;
    }
  }
}

function failureOf(error: unknown): Failure {
  if (!(error instanceof Error)) return { code: "", message: String(error) };
  return {
    code: "code" in error ? String(error.code) : error.name,
    executed: "executed" in error ? String(error.executed) : undefined,
    message: error.message,
  };
}
