/**
 * The maximum lifetime of a pooled connection.
 *
 * Connections have to be replaced: a server's memory per connection grows, and only new ones notice
 * a proxy or a new address behind the name. But connections opened together must not be closed
 * together, or the pool is empty at one instant and the server has to open a whole pool at the
 * next.
 *
 * @module
 */

import { nthDraw } from "../../time/backoff.ts";

/**
 * How long the `nth` connection of a pool may live: between half and the whole of `maxLifetimeMs`
 * (postgres.js: 30 to 60 min, at random).
 *
 * The multiples of the golden ratio spread the lifetimes; random numbers would let two of ten meet.
 * Of any n consecutive connections no two lifetimes are closer than `maxLifetimeMs / 2 / (√5 × n)`:
 * by the three-gap theorem the smallest distance is that of the largest Fibonacci number below n,
 * golden to the power of its index. At best, evenly spread, it would be √5 times as much.
 *
 * @param nth the number of the connection in its pool, a whole number
 * @param offset a uniform draw from [0, 1), one for a pool's life: the pools of two processes do
 * not agree
 */
export function lifetimeMs(maxLifetimeMs: number, nth: number, offset: number): number {
  return maxLifetimeMs * (1 + nthDraw(offset, nth)) / 2;
}
