/**
 * The options `role` and `settings` of a session: checked, and added to those of the session around it. Also the
 * client's option `requireTenant`, which names some of them.
 *
 * @module
 */

import {
  isWithinLimits,
  MAX_SETTINGS,
  MAX_SETTINGS_LENGTH,
  type SessionSettings,
  settingsOf,
} from "../model/session-settings.ts";
import { requestRefusal, tenantRefusal } from "../sessions/require-tenant.ts";
import type { BookmarkSettings } from "../sessions/state.ts";
import { fitsAsName, MAX_NAME_BYTES } from "../statement/tag/name-length.ts";
import type { SessionOptions } from "./call.ts";
import { Inspector, kindOf } from "../ports/inspector.ts";
import { foldName, quoteName } from "../model/values/spelling.ts";

/** A driver reads texts by the first three, and the server does not report a value that has ended with its statement. */
const OF_THE_CONNECTION = /^(?:client_encoding|datestyle|standard_conforming_strings)$/;
/** A transaction has taken these before its first statement. */
const OF_THE_TRANSACTION = /^(?:default_)?transaction_(?:isolation|read_only|deferrable)$/;

/** `undefined`: there are none. Throws an `OptionError`, which shows no value. */
export function readSettings(
  given: Pick<SessionOptions, "role" | "settings">,
  outer?: SessionSettings,
): SessionSettings | undefined {
  // An `undefined` is refused: a claim that is missing must not leave a call with the rights of the login.
  const { role, settings } = { settings: {}, ...given };
  const inspector = new Inspector();
  const values = new Map(outer?.entries);
  const add = (path: string, name: string, value: unknown): void => {
    const text = textOf(name, value);
    const allowed = whatIsAllowed(name, text);
    if (allowed === undefined) values.set(name, text ?? "");
    else if (text !== undefined && !isSendable(text)) inspector.addInput(path, "a string", allowed);
    else inspector.add(path, kindOf(value), allowed);
  };
  // A promise or a `Map` has no keys of its own, and would pass for no settings.
  const isObject = Object.prototype.toString.call(settings) === "[object Object]";
  if (!isObject) {
    inspector.refuse("options.settings", settings, "a plain object of names and values");
  }
  for (const [name, value] of isObject ? Object.entries(settings) : []) {
    const shown = /^[\w.$]{1,80}$/.test(name) ? name : "(a name that is not shown)";
    add(`options.settings.${shown}`, foldName(name), value);
  }
  if ("role" in given) add("options.role", "role", role);
  const all = settingsOf(values);
  if (all !== undefined && !isWithinLimits(all)) {
    const allowed =
      `at most ${MAX_SETTINGS} settings, of ${MAX_SETTINGS_LENGTH} characters together`;
    inspector.refuse("options.settings", settings, allowed);
  }
  inspector.finish();
  return all;
}

/** Reads `requireTenant`. Problems are added to the inspector. */
export function readRequired(
  inspector: Inspector,
  value: unknown,
): Pick<BookmarkSettings, "requiredSettings" | "tenantRefusal"> {
  if (value === undefined) return { tenantRefusal: requestRefusal };
  const given = [value].flat();
  if (given.every((name) => typeof name === "string" && name !== "")) {
    const names = (given as string[]).map(foldName);
    return {
      requiredSettings: names,
      tenantRefusal: (session) => requestRefusal(session) ?? tenantRefusal(names, session),
    };
  }
  inspector.refuse(
    "requireTenant",
    value,
    'the name of a setting, or a list such as ["role", "app.tenant"]',
  );
  return {};
}

/** `undefined`: the setting cannot have such a value. */
function textOf(name: string, value: unknown): string | undefined {
  if (typeof value === "string") return value;
  if (name === "role") return undefined;
  if (name === "search_path") {
    if (!Array.isArray(value) || !value.every(isName)) return undefined;
    return value.map((schema) => quoteName(schema)).join(", ");
  }
  return Number.isFinite(value) || typeof value === "bigint" || typeof value === "boolean"
    ? String(value)
    : undefined;
}

/** `undefined`: this setting is. */
function whatIsAllowed(name: string, text: string | undefined): string | undefined {
  if (name === "" || !isSendable(name)) return "the name of a setting";
  if (OF_THE_CONNECTION.test(name)) return "no value. Set it for the database or the role";
  if (OF_THE_TRANSACTION.test(name)) return "no value. Use the options of transaction()";
  const isText = text !== undefined && isSendable(text);
  if (name === "role") {
    // "none" means the role of the login.
    return isText && isName(text) && text !== "none" ? undefined : 'the name of a role, not "none"';
  }
  if (isText) return undefined;
  return name === "search_path"
    ? `a string, or a list of schema names of 1 to ${MAX_NAME_BYTES} bytes`
    : "a well-formed string without NUL, a finite number or a boolean. Await a promise, and JSON.stringify() an object";
}

/** UTF-8 writes every lone surrogate as the same character. */
function isSendable(text: string): boolean {
  return !text.includes("\0") && text.isWellFormed();
}

/** Whether the server takes it as a name, unchanged. */
export function isName(name: unknown): name is string {
  return typeof name === "string" && name !== "" && isSendable(name) && fitsAsName(name);
}
