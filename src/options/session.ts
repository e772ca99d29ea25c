/**
 * The options of `session()`: checked and normalised.
 *
 * @module
 */

import { messageOf } from "../model/failure.ts";
import { UsageError } from "../errors.ts";
import { withInherited } from "../ports/inspector.ts";
import { type HandedBookmark, readBookmark } from "./bookmark.ts";
import { checkedOptions, type SessionDefaults, type SessionOptions } from "./call.ts";
import { SESSION_KEYS } from "./generated/keys.ts";

/** A session's options, normalised. */
export interface ReadSession
  extends SessionDefaults, Pick<SessionOptions, "role" | "settings" | "withoutTenant" | "comment"> {
  readonly waitUntil?: (work: Promise<unknown>) => void;
  /** The runtime's own execution context. One that is written as a plain object may stand for any request. */
  readonly context?: object;
  readonly handed?: HandedBookmark;
}

/**
 * Reads a session's options. Throws an `OptionError`, a `BookmarkError`, or a `UsageError` if `waitUntil`
 * cannot be called.
 */
export function readSession(options: SessionOptions): ReadSession {
  if (isContext(options)) {
    throw new UsageError(
      "A session was given the execution context itself: pass it as an option, { ctx }",
    );
  }
  checkedOptions(options, SESSION_KEYS);
  const { ctx, waitUntil: given, bookmark, ...plain } = withInherited(options, SESSION_KEYS);
  const defaults = bookmark === undefined || bookmark === null
    ? plain
    : { ...plain, handed: readBookmark(bookmark) };
  const waitUntil = ctx === undefined
    ? given
    : (work: Promise<unknown>): void => ctx.waitUntil(work);
  if (waitUntil === undefined) return defaults;
  try {
    // A `waitUntil` that was detached from its context throws when it is called. The first real call is only
    // made when an endpoint fails, which would be too late to report it.
    waitUntil(Promise.resolve());
  } catch (cause) {
    const message = messageOf(cause).slice(0, MAX_QUOTED_LENGTH);
    throw new UsageError(
      `waitUntil does not work as it was given (${message}). Give the context itself, ` +
        "{ ctx }, or wrap the call: { waitUntil: (work) => ctx.waitUntil(work) }",
      { cause },
    );
  }
  const isOwn = ctx !== undefined && !Object.hasOwn(ctx, "waitUntil");
  return isOwn ? { ...defaults, waitUntil, context: ctx } : { ...defaults, waitUntil };
}

/**
 * Whether the caller passed the execution context itself. Its methods belong to its class; a context written as
 * a plain object has the second method too.
 */
function isContext(options: object | null): boolean {
  if (typeof options !== "object" || options === null || !("waitUntil" in options)) return false;
  return !Object.hasOwn(options, "waitUntil") || "passThroughOnException" in options;
}

/** The longest part of the runtime's message that is quoted (our choice). */
const MAX_QUOTED_LENGTH = 60;
