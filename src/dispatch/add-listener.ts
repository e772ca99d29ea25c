/**
 * `db.on()`: checks an application's listener, and adds it to the client's events.
 *
 * @module
 */

import type { ClientState } from "../client/client-state.ts";
import { outward } from "../client/host-events.ts";
import { suspensionOf } from "../client/suspension.ts";
import { UsageError } from "../errors.ts";
import { EVENT_TYPES, type EventType } from "../model/event.ts";
import { checkListener } from "../options/call.ts";
import { show } from "../ports/inspector.ts";
import type { Observer } from "../ports/observer.ts";

/** Returns the function that removes the listener. `release` is no event: Vercel's `attachDatabasePool` asks for it. */
export function addListener(
  client: ClientState,
  type: EventType | "*" | "release",
  listener: (event: never) => void,
): () => void {
  if (type === "release") {
    suspensionOf(client)?.attach();
    return () => {};
  }
  if (type !== "*" && !EVENT_TYPES.includes(type)) {
    const known = ["*", ...EVENT_TYPES].join(", ");
    throw new UsageError(`There is no event ${show(type)}; events: ${known}`);
  }
  checkListener(type, listener);
  return client.bus.listen(type, outward(client, listener as Observer)); // it only gets its type
}
