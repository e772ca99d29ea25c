/** What the programs share: a client over a primary and its replica, with the table `notes`. */

import process from "node:process";
import type { Holdfast } from "holdfast";
import { type ClientOptions, connect } from "holdfast/postgres";

/** A variable that `peers.ts` has set. */
export function setting(name: string): string {
  const value = process.env[name];
  if (value === undefined) throw new Error(`${name} is not set: use npm run test:latest`);
  return value;
}

export function open(options: ClientOptions = {}): Holdfast {
  return connect([setting("PRIMARY_URL"), setting("REPLICA_URL")], {
    readPreference: "secondaryPreferred",
    ...options,
  });
}
