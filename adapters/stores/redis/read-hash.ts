/**
 * Reads the stored state with one Redis command.
 *
 * @module
 */

import { fieldsOf } from "../../../src/sharing/rules/read-json.ts";
import type { CellValue } from "../cell/cell.ts";
import type { RedisCommands } from "./clients.ts";
import { storeErrorOf } from "./failure.ts";

/** Returns `undefined` if the client has no `HMGET`, or its reply has an unknown form. Rejects with a `StoreError`. */
export async function readHash(
  client: RedisCommands,
  key: string,
): Promise<Omit<CellValue, "now"> | undefined> {
  let reply: unknown;
  try {
    reply = await client.hmget?.(key, ["mark", "text"]);
  } catch (error) {
    throw storeErrorOf(error);
  }
  if (typeof reply !== "object") return undefined;
  // `@upstash/redis` returns an object with each value parsed as JSON, and `null` for a missing key.
  const parsed = fieldsOf(reply);
  const values: readonly unknown[] = Array.isArray(reply)
    ? reply
    : [parsed?.["mark"], parsed?.["text"]];
  const [mark, text] = values;
  const version = mark ?? 0;
  if (typeof version !== "string" && typeof version !== "number") return undefined;
  const json = typeof text === "string" ? text : fieldsOf(text) && JSON.stringify(text);
  return { mark: `${version}`, text: json };
}
