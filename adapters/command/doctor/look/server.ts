/**
 * Asks one place all that the findings are decided on. Everything is read, each question has a deadline, and whatever
 * goes wrong is a finding.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import { type Connection, type Connector, Failure } from "../../../../mod.ts";
import type { Address } from "../../../postgres/config/addresses.ts";
import { brokenOff, GREETED, troubleOf } from "../checks/way.ts";
import type { Place, PoolMode, Seen, Server } from "../facts.ts";
import { encryptionOf } from "./encryption.ts";
import { greeterAt } from "./first-words.ts";
import { lendingOf } from "./lending.ts";
import { type AskOne, missingGrants, plainSettingsOf, settingsOf } from "./settings.ts";
import { within } from "./within.ts";

/** How long to wait for somebody to be there (`execution.timeout.connectionMs` of a holdfast), */
const CONNECT_MS = 5_000;
/** for one who is there and wakes up or starts, */
const WAKE_MS = 15_000;
/** and for each answer. */
const ANSWER_MS = 3_000;
/** MySQL, SSH and mail servers greet whoever calls, at once. */
const GREETING_MS = 1_000;
const PAUSE_MS = 250;
const ROUND_TRIPS = 5;

/** Where to ask, and by what. */
export interface Target {
  readonly place: Place;
  readonly address: Address;
  readonly connector: Connector;
}

/** Never rejects. */
export async function look(target: Target): Promise<Seen> {
  const { place } = target;
  const begun = performance.now();
  const passed = (): number => performance.now() - begun;
  let connection: Connection;
  try {
    connection = await wake(target);
  } catch (error) {
    return { place, trouble: troubleOf(place, failureIn(error), passed()) };
  }
  const firstMs = passed();
  try {
    return { place, server: await askAll(target, connection, firstMs) };
  } catch (error) {
    return { place, trouble: brokenOff(place, failureIn(error)) };
  } finally {
    await connection.close();
  }
}

/** Waits longer for one who says that it is starting, or took the line and is silent. */
async function wake({ place, connector }: Target): Promise<Connection> {
  const begun = performance.now();
  for (;;) {
    try {
      return await connector.connect({ timeoutMs: CONNECT_MS });
    } catch (error) {
      const failure = failureIn(error);
      if (failure.code === "PROTOCOL") throw await strangerAt(place) ?? failure;
      const isLast = performance.now() - begun > WAKE_MS - CONNECT_MS;
      if (isLast || !isWaking(failure)) throw failure;
      await sleep(PAUSE_MS);
    }
  }
}

/** PostgreSQL's word for "starting up", or a line that was taken and then silent. */
function isWaking({ code, judged }: Failure): boolean {
  return code === "57P03" || judged?.isThere === true;
}

/** Who it is that speaks another protocol, if it says so by itself. */
async function strangerAt({ host, port }: Place): Promise<Failure | undefined> {
  const name = await greeterAt(host, port, GREETING_MS);
  if (name === undefined) return undefined;
  const facts = { origin: "network", phase: "connecting", connection: "broken" } as const;
  return new Failure({ ...facts, code: GREETED, message: name });
}

async function askAll(target: Target, connection: Connection, firstMs: number): Promise<Server> {
  const { place, address, connector } = target;
  const ask = askOver(connection);
  const answer = <T>(work: Promise<T>): Promise<T> =>
    within(ANSWER_MS, work, () => connection.destroy());
  const settings = await told(settingsOf(ask)) ?? await plainSettingsOf(ask);
  const roundTripMs = await roundTripOf(ask);
  const role = await answer(connection.inspect());
  const vitals = await answer(connection.measure?.() ?? Promise.resolve({}));
  const isPooled = connection.processId === undefined;
  const view = await told(answer(connection.replication?.view() ?? Promise.resolve(undefined)));
  const hasRights = !isPooled && settings.versionNumber > 0;
  const grants = !hasRights ? [] : await told(missingGrants(ask, settings)) ?? [];
  const begun = performance.now();
  const next = await connector.connect({ timeoutMs: ANSWER_MS }).catch(failureIn);
  const nextMs = performance.now() - begun;
  const pooler = isPooled ? await poolerOf(ask, next) : undefined;
  if (!(next instanceof Failure)) await next.close();
  return {
    place,
    firstMs,
    nextMs,
    roundTripMs,
    pooler,
    encryption: place.isLocal ? undefined : await encryptionOf(address, ANSWER_MS),
    role,
    vitals,
    settings,
    view,
    missingGrants: grants,
  };
}

async function poolerOf(own: AskOne, next: Connection | Failure): Promise<PoolMode> {
  // It waits for the one session that the first connection keeps while it does nothing.
  if (next instanceof Failure) return next.judged?.isThere === true ? "session" : "unknown";
  try {
    return await lendingOf([own, askOver(next)], next);
  } catch {
    return "unknown";
  }
}

function askOver(connection: Connection): AskOne {
  return async (text) => {
    const answer = connection.run(text, [], { prepare: false });
    const { rows: [row] } = await within(ANSWER_MS, answer, () => connection.destroy());
    return Object.values(row ?? {})[0];
  };
}

/** The shortest: the others had to wait for something else as well. */
async function roundTripOf(ask: AskOne): Promise<number> {
  let shortest = Infinity;
  for (let i = 0; i < ROUND_TRIPS; i++) {
    const begun = performance.now();
    await ask("select 1");
    shortest = Math.min(shortest, performance.now() - begun);
  }
  return shortest;
}

/** `undefined`: the role may not ask, or the server only speaks like PostgreSQL and does not know what is asked. */
async function told<T>(answer: Promise<T>): Promise<T | undefined> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof Failure && error.connection === "usable") return undefined;
    throw error;
  }
}

function failureIn(error: unknown): Failure {
  if (error instanceof Failure) return error;
  const message = error instanceof Error ? error.message : String(error);
  return new Failure({ origin: "client", phase: "sent", message, connection: "broken" });
}
