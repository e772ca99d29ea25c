/**
 * `client.holdfast` closes with the last `pg` client of its configuration, and later ones get a new holdfast client. The
 * application may still hold the closed one. The sessions of that one do not apply to the new one, whose statements would
 * run with the rights of the login. They are refused.
 *
 * @module
 */

import { ClosedError } from "../../../../src/errors.ts";
import type { Holdfast } from "../../../../src/holdfast.ts";
import type { AsyncLocal } from "../../../../src/ports/runtime.ts";

/** The error for a statement that is made now, if its tenant belongs to an earlier holdfast client. */
export type LostTenant = () => Error | undefined;

/** For each configuration, the holdfast client of the innermost session with a tenant. */
let tenantOwners: AsyncLocal<ReadonlyMap<string, Holdfast>> | undefined;

/** @param key is equal for the holdfast clients that replace each other */
export function guardTenant(db: Holdfast, key: string): LostTenant {
  const { runtime } = db["~sessionOfTools"]["~parts"].client;
  db["~scoped"]().aroundTenant = (work) => {
    tenantOwners ??= runtime.asyncLocal?.();
    if (!tenantOwners) return work();
    return tenantOwners.run(new Map(tenantOwners.getStore()).set(key, db), work);
  };
  return () => {
    const owner = tenantOwners?.getStore()?.get(key) ?? db;
    if (owner === db) return undefined;
    const isMeant = (one: Holdfast) => one["~current"]()["~defaults"].withoutTenant;
    return isMeant(owner) || isMeant(db) ? undefined : new ClosedError(LOST_TENANT);
  };
}

const LOST_TENANT =
  "This statement was refused, because it would run without its session's role and settings: the session belongs to " +
  "a client.holdfast that closed when its last client ended. Use the holdfast of the client that runs the statement, " +
  "or create one with connect(url) and pass it to new Client(db)";
