/**
 * Calls an application's callback whose error no caller can receive, and logs that error. It must not fail a call or a
 * connection, and an unhandled rejection would end the process. No option turns the line off: the callback can catch.
 *
 * @module
 */

import { findHoldfastError } from "../errors.ts";
import { escapeControls } from "../model/escape-controls.ts";
import { quietly } from "../model/quietly.ts";
import type { Runtime } from "../ports/runtime.ts";

/** The different errors that are counted for one callback (our choice). */
const MAX_COUNTED = 100;
/** Enough for an error with its advice (our choice). */
const MAX_MESSAGE_LENGTH = 500;
/** A URL, or the rest of the line from a password on. */
const SECRETS = /[a-z][\w+.-]*:\/\/\S*|password["']?\s*[=:].*/gi;

/** How often each callback has failed with each message. */
const failures = new WeakMap<object, Map<string, number>>();

/** Calls `callback`, if there is one, and logs what it throws or rejects with. `name` begins the line. */
export function callAndLog<Args extends unknown[]>(
  warn: Runtime["warn"],
  name: string,
  callback: ((...args: Args) => unknown) | undefined,
  ...args: Args
): void {
  if (!callback) return;
  try {
    const result = callback(...args);
    if (typeof result === "object" && result !== null && "then" in result) {
      Promise.resolve(result).catch((error: unknown) => logError(warn, name, callback, error));
    }
  } catch (error) {
    logError(warn, name, callback, error);
  }
}

/** A callback may fail for every event, so the same error of one `source` is logged the 1st, 10th, 100th, … time. */
export function logError(
  warn: Runtime["warn"],
  name: string,
  source: object,
  error: unknown,
): void {
  const text = quietly(() => describe(error)) ?? typeof error;
  const counts = failures.get(source) ?? new Map<string, number>();
  const count = (counts.get(text) ?? 0) + 1;
  if (counts.size === MAX_COUNTED && count === 1) counts.clear();
  failures.set(source, counts.set(text, count));
  if (!Number.isInteger(Math.log10(count))) return;
  warn?.(escapeControls(`holdfast: ${name} failed${count > 1 ? ` ${count} times` : ""}: ${text}`));
}

/**
 * The error's name and the first line of its message. The error of a drop-in or an ORM shows parameters, in its message,
 * its further lines or its fields, so holdfast's redacted error is used where it has one.
 */
function describe(error: unknown): string {
  const { name, message } = findHoldfastError(error) ?? Object(error) as Partial<Error>;
  const plain = typeof error === "string" ? error : typeof error;
  const text = typeof message === "string" ? `${name ?? "Error"}: ${message}` : plain;
  return text.slice(0, MAX_MESSAGE_LENGTH).replace(/\n[^]*/, "").replace(SECRETS, "(not shown)");
}
