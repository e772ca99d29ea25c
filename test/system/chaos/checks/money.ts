/**
 * Accounts: both halves of a transfer happened, or none.
 */

import type { FinalState } from "../final-state.ts";
import type { Violation } from "./violation.ts";

/** Adds up the transfers and compares; the sum holds then as well. */
export function checkMoney(final: FinalState): readonly Violation[] {
  const { balances, openingBalance, transfers } = final;
  const expected = new Map(Object.keys(balances).map((account) => [account, openingBalance]));
  const add = (account: number, amount: number): void => {
    const key = String(account);
    expected.set(key, (expected.get(key) ?? 0) + amount);
  };
  for (const { source, target, amount } of transfers) {
    add(source, -amount);
    add(target, amount);
  }
  const violations: Violation[] = [];
  for (const [account, amount] of expected) {
    const there = balances[account];
    if (there === amount) continue;
    violations.push({
      rule: "money",
      says: `account ${account} has ${there}, its transfers add up to ${amount}`,
    });
  }
  const sum = Object.values(balances).reduce((total, each) => total + each, 0);
  const opening = Object.keys(balances).length * openingBalance;
  if (sum !== opening) {
    violations.push({ rule: "money", says: `all accounts have ${sum}, and began with ${opening}` });
  }
  return violations;
}
