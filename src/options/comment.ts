/**
 * The option `comment` of a session: checked, and added to that of the session around it.
 *
 * @module
 */

import { Inspector, kindOf } from "../ports/inspector.ts";
import { commentOf } from "../statement/comment.ts";
import type { SessionOptions, SessionTerms } from "./call.ts";

/** It is sent with every statement (our choice). */
const MAX_COMMENT_LENGTH = 8_192;

/** Throws an `OptionError`, which shows no value. */
export function readComment(
  given: SessionOptions["comment"],
  outer: SessionTerms["comment"],
): SessionTerms["comment"] {
  if (given === undefined) return outer;
  const inspector = new Inspector(kindOf), path = "options.comment";
  const values = { ...outer?.values };
  for (const [key, value] of Object.entries(inspector.record(path, given))) {
    if (value === undefined || value === null) continue;
    if (typeof value === "string" || typeof value === "number") values[key] = String(value);
    else inspector.refuse(path, value, "strings and numbers as its values");
  }
  const text = commentOf(values);
  if (text.length > MAX_COMMENT_LENGTH) {
    inspector.addInput(
      path,
      "a longer one",
      `at most ${MAX_COMMENT_LENGTH} characters, once escaped`,
    );
  }
  inspector.finish();
  return Object.keys(values).length > 0 ? { values, text } : undefined;
}
