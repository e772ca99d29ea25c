/**
 * What Neon's driver accepts for a request and drops, although it decides rights or values. Applying it would change,
 * without an error, where a program reads and writes that has run on the driver. So it is refused.
 *
 * @module
 */

import { UsageError } from "../../../../mod.ts";
import { readStartupOptions } from "../../../connectors/neon/startup-options.ts";

/** The settings that `connect()` takes as parameters of a URL, without its labels and timeouts. */
const SETTING =
  /^(?:role|search_path|currentSchema|timezone|(?:date|interval)style|default_transaction_\w+)$/i;
/** These decide neither rights nor values, and a URL often has them for other programs. */
const HARMLESS = /^(?:application_name|\w+_timeout)$/i;

/** Whether the startup parameter `options` has more than labels, timeouts and the arguments for Neon's proxy. */
export function hasSettings(options = ""): boolean {
  const startup = readStartupOptions(options);
  return startup === undefined || Object.keys(startup.terms).length > 0 ||
    startup.settings.some(([name]) => !HARMLESS.test(name));
}

/** Neon's proxy passes no setting of a URL on for a request. */
export function refuseUrlSettings({ searchParams }: URL): void {
  for (const [name, value] of searchParams) {
    if (name === "options" ? !hasSettings(value) : !SETTING.test(name) || value === "") continue;
    throw new UsageError(
      `Neon drops the connection string's parameter ${name} over HTTP, so the statement would run without those ` +
        'settings. To apply them write neon(connect(url)), with connect of "holdfast/neon". Otherwise remove them',
    );
  }
}

/** The driver applies only the parsers of a statement. */
export function refuseTypes({ types }: { readonly types?: unknown }): void {
  if (types === undefined) return;
  throw new UsageError(
    "The option types of neon() and sql.transaction() has no effect. Give it to sql.query(), or call types.setTypeParser()",
  );
}

/**
 * A transaction is one request, with one address and one token.
 *
 * @param own what one of its statements has asked for
 */
export function refuseOtherLogin(names: readonly string[], own: object, ofRequest: object): void {
  const name = names.find((one) => {
    const asked: unknown = Reflect.get(own, one), used: unknown = Reflect.get(ofRequest, one);
    // Programs make a tag for each use, each with a new function for the same token.
    const areFunctions = typeof asked === "function" && typeof used === "function";
    return asked !== undefined && asked !== used && !areFunctions;
  });
  if (name === undefined) return;
  throw new UsageError(
    `A statement has another ${name} than its transaction, which is one request. Nothing was sent. ` +
      `Make the statements with one tag, and give ${name} to sql.transaction(statements, options)`,
  );
}
