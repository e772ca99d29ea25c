/**
 * The `accounts` table and the primary-key lookup that several benchmarks run.
 *
 * @module
 */

import type { ClusterNode } from "../test/support/cluster/mod.ts";

/** The number of accounts. Keys run from 1 to `ROWS`. */
const ROWS = 100_000;

/** An account's balance is its key modulo this number, which lets callers detect a wrong row. */
const BALANCES = 1_000;

/** The primary-key lookup that the contestants run. */
export const TEXT = "select abalance from accounts where aid = $1";

/** A result row of the lookup. */
export interface AccountRow {
  readonly abalance: number;
}

/** Returns a random account key. */
export function randomKey(): number {
  return 1 + Math.floor(Math.random() * ROWS);
}

/** Throws if the balance is not that of account `aid`. */
export function checkBalance(aid: number, balance: number | undefined): void {
  if (balance !== aid % BALANCES) throw new Error(`Account ${aid}: got ${balance}`);
}

/** Creates and fills the table. */
export async function fillAccounts(primary: ClusterNode): Promise<void> {
  await primary.query("create table accounts (aid int primary key, abalance int not null)");
  await primary.query(
    `insert into accounts select n, n % ${BALANCES} from generate_series(1, ${ROWS}) n`,
  );
  await primary.query("vacuum analyze accounts");
}
