/**
 * The options of `pooled()`, and the validation of its arguments.
 *
 * @module
 */

import type { Connector, ConnectorProblem } from "../../../../src/ports/connector.ts";
import type { LocationHint } from "../../../stores/durable-object/mod.ts";
import type { PoolNamespace } from "./namespace.ts";
import { Inspector, kindOf, objectWith, type Rule } from "../../../../src/ports/inspector.ts";

const TEXT: Rule = { maxLength: Infinity, allowed: "a string" };

/** Returns all problems, so that one error message can list every invalid option. */
export function problemsOf(connector: unknown, options: unknown): ConnectorProblem[] {
  const inspector = new Inspector(kindOf);
  const given = Object(connector) as Partial<Connector>;
  const { transport, dialect, transactions, problems, valueOptions } = given;
  if (transport === "socket" && dialect === "postgres" && transactions === true) {
    inspector.problems.push(...problems ?? []);
  } else {
    const allowed = "a PostgreSQL socket connector, such as postgres(url) from holdfast/postgres";
    inspector.add("", "an invalid value", allowed);
  }
  if (valueOptions?.()["temporal"]?.value === true) {
    inspector.add("temporal", "true", "no value with pooled(): RPC cannot carry Temporal values");
  }
  inspector.group("", options ?? {}, {
    by: objectWith("getByName", "a Durable Object's binding, such as env.POOL. See wrangler.toml"),
    shards: { unit: "count", range: [1, 100] },
    connections: { unit: "count", range: [2, 6] },
    locationHint: TEXT,
    endpoint: TEXT,
  });
  return inspector.problems;
}

/** The options of `pooled()`. */
export interface PooledOptions {
  /**
   * The binding of the class that extends `poolObject(db, DurableObject)` or `holdfast.pool(DurableObject)`, such as
   * `env.POOL`.
   */
  readonly by: PoolNamespace;
  /**
   * The number of Durable Objects that hold the endpoint's connections, 1 to 100. They are named
   * `holdfast-pool:<endpoint>:0` and so on. Each call goes to a randomly chosen object.
   * @default {1}
   */
  readonly shards?: number;
  /**
   * The maximum number of connections per object, 2 to 6, of which one is reserved for health checks. Cloudflare lets
   * an object open six at a time, and a cancel request or a promotion briefly needs an extra connection.
   * @default {5}
   */
  readonly connections?: number;
  /**
   * The region in which to create the objects: choose the database's region. Existing objects do not move.
   * @default {near the first call}
   */
  readonly locationHint?: LocationHint;
  /**
   * The `<endpoint>` part of the objects' names. Endpoints that share a binding need different names. Required except
   * with `onCloudflare`.
   * @default {the id of the endpoint in `onCloudflare`'s options}
   */
  readonly endpoint?: string;
}
