/** Steady traffic on servers whose statements take the time that their text says, in virtual time. */

import type { HoldfastError } from "../../../src/errors.ts";
import type { ScriptedConnector } from "../../../adapters/connectors/scripted/mod.ts";
import type { Connection } from "../../../src/ports/connector.ts";
import { soloStage, type Stage } from "./mod.ts";

export interface Ended {
  readonly sentAt: number;
  readonly endedAt: number;
  readonly error?: HoldfastError;
}

export interface TrafficStage extends Pick<Stage, "db" | "clock" | "events"> {
  /** The table `locked` answers from this time on. */
  readonly lock: { until: number };
  /** Statements take this many times as long. */
  readonly slowdown: { factor: number };
  /** Schedules calls between two seconds. The list fills as they end. */
  readonly send: (
    perSecond: number,
    seconds: [number, number],
    call: (n: number) => Promise<unknown>,
  ) => Ended[];
  readonly logins: () => number | undefined;
}

/** Lets a scripted connection take pipelines. */
export function withPipelining(connection: Connection): Connection {
  let last = Promise.resolve();
  let written: object | undefined;
  connection.runPipelined = (text, params, how, receiver) => {
    if (written === receiver) return false;
    last = last.then(() => {
      written = receiver;
      return connection.run(text, params, how).then(receiver.resolve, receiver.reject);
    });
    return true;
  };
  return Object.assign(connection, { pipelines: true });
}

/** `sleep(n)` in a text takes n ms, as does a first parameter n. Connections take pipelines. */
function timeByText(
  server: ScriptedConnector,
  lockedMs: () => number,
  slowdown: TrafficStage["slowdown"],
): void {
  const connect = server.connect.bind(server);
  server.connect = async (...given) => {
    const connection: Connection = await connect(...given);
    const run = connection.run.bind(connection);
    connection.run = (text, params, how) => {
      const ms = Number(/sleep\((\d+)/.exec(text)?.[1] ?? params[0] ?? 1);
      server.latencyMs = ms * slowdown.factor + (text.includes("locked") ? lockedMs() : 0);
      const answer = run<never>(text, params, how);
      server.latencyMs = 1;
      return answer;
    };
    return withPipelining(connection) as never;
  };
}

export function trafficStage(
  s: Omit<Stage, "b" | "c"> & Partial<Stage> = soloStage(),
): TrafficStage {
  const { clock } = s;
  const lock = { until: 0 };
  const slowdown = { factor: 1 };
  for (const server of [s.a, s.b, s.c]) {
    if (server !== undefined) {
      timeByText(server, () => Math.max(0, lock.until - clock.now()), slowdown);
    }
  }
  function send(
    perSecond: number,
    [from, to]: [number, number],
    call: (n: number) => Promise<unknown>,
  ): Ended[] {
    const ended: Ended[] = [];
    const step = (n: number): void => {
      const sentAt = clock.now();
      call(n).then(
        () => ended.push({ sentAt, endedAt: clock.now() }),
        (error: HoldfastError) => ended.push({ sentAt, endedAt: clock.now(), error }),
      );
      if (n + 1 < perSecond * (to - from)) clock.after(1_000 / perSecond, () => step(n + 1));
    };
    clock.after(from * 1_000, () => step(0));
    return ended;
  }
  return { ...s, lock, slowdown, send, logins: () => s.db.stats().endpoints[0]?.pool.created };
}

/** The successes per second between two seconds. */
export function rate(ended: readonly Ended[], from: number, to: number): number {
  const within = ended.filter(({ endedAt }) => endedAt >= from * 1_000 && endedAt < to * 1_000);
  return (within.length - failures(within).length) / (to - from);
}

export function failures(ended: readonly Ended[]): HoldfastError[] {
  return ended.flatMap(({ error }) => error ?? []);
}

/** The longest time of the calls sent from that second on. */
export function slowestMs(ended: readonly Ended[], from: number): number {
  const later = ended.filter(({ sentAt }) => sentAt >= from * 1_000);
  return Math.max(
    ...later.map(({ sentAt, endedAt, error }) => error ? Infinity : endedAt - sentAt),
  );
}
