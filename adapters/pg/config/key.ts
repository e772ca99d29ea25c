/**
 * Compares configurations, to decide which `pg` clients may share connections.
 *
 * @module
 */

import { createHash } from "node:crypto";
import type { Server } from "./resolve.ts";

/** Deeper objects are compared by identity, which also ends a cycle. */
const MAX_DEPTH = 6;

const ids = new WeakMap<object, number>();
let lastId = 0;

/** Equal if both connect to the same database with the same settings, whatever the credentials and certificates. */
export function destinationKey({ config, resolved }: Server): string {
  const { host, port } = resolved;
  const startup = { ...resolved.getStartupConf(), user: undefined };
  return keyOf([host, port, startup, config.stream]);
}

/** Equal if the credentials, the replicas and the options are equal too. */
export function sharingKey(server: Server): string {
  const { config, resolved: { user, password, ssl, sslNegotiation } } = server;
  const { store, tracer, ...options } = config.holdfast ?? {};
  return keyOf([
    [destinationKey(server), user, password, ssl, sslNegotiation, config.enableChannelBinding],
    [config.keepAlive, config.keepAliveInitialDelayMillis, config.connectionTimeoutMillis],
    [describe(store, 0), describe(tracer, 0)],
    options,
  ]);
}

function keyOf(parts: readonly unknown[]): string {
  return createHash("sha256").update(describe(parts, MAX_DEPTH)).digest("base64");
}

/** Plain data counts by its content, because Sequelize copies it for each client. All else counts by its identity. */
function describe(value: unknown, depth: number): string {
  if (typeof value === "string" || value instanceof Uint8Array) return JSON.stringify(value);
  if (Object(value) !== value) return String(value);
  const object = value as Record<string, unknown>;
  const prototype = Reflect.getPrototypeOf(object);
  const isPlain = Array.isArray(value) || prototype === null || prototype === Object.prototype;
  if (isPlain && depth > 0) {
    const fields = Object.getOwnPropertyNames(object).sort();
    return `{${fields.map((name) => `${name}:${describe(object[name], depth - 1)}`).join()}}`;
  }
  if (!ids.has(object)) ids.set(object, ++lastId);
  return `#${ids.get(object)}`;
}
