/**
 * Applies a client's carried settings to its reserved connection. Where the server session belongs to the connection,
 * they are set for the session, so that every statement behaves as with `pg`. Behind a transaction pooler they are set
 * for each transaction.
 *
 * @module
 */

import {
  keepsSession,
  type NativeOptions,
  type Reservation,
  type ReservedCall,
} from "../../../src/entries/native-session.ts";
import {
  assignment,
  type SessionSettings,
  settingsOf,
} from "../../../src/model/session-settings.ts";
import type { Plan } from "../../../src/statement/statement-cache.ts";
import {
  type Assignment,
  type CarriedSettings,
  missingOn,
  setConfigText,
} from "./carried-settings.ts";
import { commandsOf, discardsAll } from "./commands.ts";
import { PerTransaction } from "./per-transaction.ts";

/** The carried settings on a client's own connection. */
export class AppliedSettings {
  /** Whether a setting was set for the server session. */
  isOnSession = false;
  /** Whether `update` has failed, so that the settings of the server session are unknown. */
  hasFailed = false;
  /** Set if some are sent with each transaction. */
  local: PerTransaction | undefined;
  readonly #client: CarriedSettings;
  /** The client's settings at the last `update`. */
  #carried: SessionSettings | undefined;
  /** The carried settings that the server session has. */
  #ofSession: SessionSettings | undefined;

  constructor(client: CarriedSettings) {
    this.#client = client;
  }

  /** Called when the connection is gone, or has none of them. */
  clear(): void {
    this.isOnSession = this.hasFailed = false;
    this.#carried = this.#ofSession = this.local = undefined;
  }

  /** Called when the connection is reserved. */
  attach(reservation: Reservation): void {
    const { current } = this.#client;
    // A connection that has them anyway needs no `update`.
    if (!this.isOnSession && missingOn(reservation.connection, current) === undefined) {
      this.#carried = this.#ofSession = current;
    }
    reservation.setUp = () =>
      this.#callsFor(
        reservation,
        missingOn(reservation.connection, this.#ofSession)?.entries ?? [],
      );
  }

  /** Whether session state stays with the connection. Called outside a transaction. */
  async keepsSession(reservation: Reservation): Promise<boolean> {
    const { connection = this } = reservation;
    const { pooled } = this.#client;
    if (!pooled.has(connection) && await keepsSession(reservation)) return true;
    pooled.add(connection);
    return false;
  }

  /** Whether the text, sent as it is, may leave the server session with other settings than the carried ones. */
  mayBeChangedBy(plan: Plan): boolean {
    return this.#carried !== undefined && !this.local && commandsOf(plan)?.some(Boolean) === true &&
      !discardsAll(plan);
  }

  /** Called after a statement has succeeded. */
  note(plan: Plan): void {
    if (this.#carried === undefined || !discardsAll(plan)) return;
    this.#client.current =
      this.#carried =
      this.#ofSession =
      this.local =
        undefined;
  }

  /** Called when the client's latest change was evaluated for the server session. */
  async noteSet(reservation: Reservation, options: NativeOptions): Promise<void> {
    this.isOnSession = true;
    // Behind pgpool-II that has reached only one of the session's servers.
    if (reservation.connection?.clearsByDiscard) {
      await this.update(reservation, true, { ...options, mayMove: false });
    }
    this.#carried = this.#ofSession = this.#client.current;
  }

  /** Whether `update` has nothing to do. */
  isCurrent(forSession: boolean): boolean {
    return this.#client.current?.key === this.#carried?.key && !(forSession && this.local);
  }

  /** Called outside a transaction. `forSession`: the settings are set for the server session where that is possible. */
  async update(
    reservation: Reservation,
    forSession: boolean,
    options: NativeOptions & { readonly mayMove: boolean },
  ): Promise<void> {
    const carried = this.#client.current;
    const missing = missingOn(reservation.connection, carried);
    this.#carried = carried;
    this.hasFailed = true;
    if (this.isOnSession || missing && forSession && await this.keepsSession(reservation)) {
      const calls = this.#callsFor(reservation, difference(this.#ofSession, carried));
      this.#ofSession = carried;
      this.local = undefined;
      const native = { ...options.native, protocol: "unnamed" } as const;
      for (const call of calls) await reservation.run({ ...options, ...call, native });
    } else {
      this.#ofSession = settingsOf(
        carried?.entries.filter((one) => !missing?.entries.includes(one)) ?? [],
      );
      this.local = missing && new PerTransaction(reservation, this.#client, missing);
    }
    this.hasFailed = false;
  }

  #callsFor({ connection }: Reservation, assignments: readonly Assignment[]): ReservedCall[] {
    if (assignments.length === 0) return [];
    this.isOnSession = true;
    // As a read it is repeated if the connection turns out to be dead.
    const how = { native: { protocol: "unnamed" }, intent: "read" } as const;
    // pgpool-II sends a SET to all servers of the session, but a query to only one.
    if (connection?.clearsByDiscard) {
      return assignments.map((one) => ({ ...how, text: `set ${assignment(...one)}`, params: [] }));
    }
    return [{ ...how, text: setConfigText(assignments, false), params: assignments.flat() }];
  }
}

/** The assignments that lead from one set of settings to another. The login's own role makes them. */
function difference(
  from: SessionSettings | undefined,
  to: SessionSettings | undefined,
): Assignment[] {
  const before = new Map(from?.entries);
  const after = new Map(to?.entries);
  const removed = [...before.keys()].filter((name) => name === "role" || !after.has(name));
  return [
    ...removed.reverse().map((name) => [name, null] as const),
    ...[...after].filter(([name, value]) => name === "role" || before.get(name) !== value),
  ];
}
