/**
 * The arguments of `db.listen()`.
 *
 * @module
 */

import { startBackgroundTasks } from "../client/background-tasks.ts";
import type { ScopeSource } from "../client/client-state.ts";
import { UsageError } from "../errors.ts";
import { unsupported } from "../listening/listen-errors.ts";
import { canListen } from "../listening/listening-connection.ts";
import { subscribe } from "../listening/subscribe.ts";
import type { ListenOptions, NotificationListener, Subscription } from "../listening/types.ts";
import { MAX_NAME_BYTES } from "../statement/tag/name-length.ts";
import { checkedOptions } from "./call.ts";
import { isName } from "./session-settings.ts";
import { Inspector, show } from "../ports/inspector.ts";

/** Checks the arguments, and subscribes. Throws a `UsageError` or an `OptionError`. */
export function listenOn(
  source: ScopeSource,
  channel: string,
  listener: NotificationListener,
  options: ListenOptions = {},
): Promise<Subscription> {
  if (!isName(channel)) {
    throw new UsageError(
      `listen() needs a channel's name of 1 to ${MAX_NAME_BYTES} bytes of UTF-8, without NUL; got ${
        show(channel)
      }`,
    );
  }
  if (typeof listener !== "function" || typeof options === "function") {
    throw new UsageError(
      "listen() takes a function and then options: listen(channel, (payload) => { ... }, { onListen })",
    );
  }
  const callbacks = ["onListen", "onError"] as const;
  const given = checkedOptions(options, [...callbacks, "signal", "timeoutMs"]) as ListenOptions;
  const inspector = new Inspector();
  for (const key of callbacks) {
    if (given[key] !== undefined) {
      inspector.check(`options.${key}`, given[key], { type: "function" });
    }
  }
  inspector.finish();
  const { client } = source;
  const connectors = [...client.endpoints.values()].map(({ connector }) => connector);
  if (connectors[0] !== undefined && !connectors.some(canListen)) throw unsupported(connectors[0]);
  const scope = source.current();
  startBackgroundTasks(client);
  return subscribe(client.runtime.persistentIO ? client.scope : scope, channel, listener, given);
}
