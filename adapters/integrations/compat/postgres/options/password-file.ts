/**
 * libpq's password file (PostgreSQL manual, "The Password File"), which postgres.js 4 reads if it has no password.
 *
 * @module
 */

import type * as files from "node:fs";
import { quietly } from "../../../../../src/model/quietly.ts";
import type { Address } from "../../../../shared/postgres/config/addresses.ts";
import { isGranted, readVariable } from "../../../../shared/postgres/config/environment.ts";
import { builtinModule } from "../../../../shared/runtimes/async-local.ts";

/** `host:port:database:user:password`. A backslash escapes the next character. */
const LINE =
  /^(?!#)((?:\\.|[^\\:\n])*):((?:\\.|[^\\:\n])*):((?:\\.|[^\\:\n])*):((?:\\.|[^\\:\n])*):(.*)$/gm;

const isWindows = (): boolean => globalThis.process?.platform === "win32";

export function passwordFilePath(): string | undefined {
  const folder = readVariable(isWindows() ? "APPDATA" : "HOME");
  const usual = folder &&
    (isWindows() ? `${folder}\\postgresql\\pgpass.conf` : `${folder}/.pgpass`);
  return readVariable("PGPASSFILE") || usual || undefined;
}

/** A login has one password for all its hosts. So it has none if the file gives them different ones. */
export function passwordIn(
  path: string,
  hosts: readonly Address[],
  database: string,
  user: string,
): string | undefined {
  const text = quietly(() => privateText(path)) ?? "";
  const lines = Array.from(text.matchAll(LINE), (match) => match.slice(1));
  const [first, ...others] = hosts.map(({ host, port }) => {
    const wanted = [host.startsWith("/") ? "localhost" : host, String(port), database, user];
    const line = lines.find((fields) =>
      wanted.every((one, at) => fields[at] === "*" || unescaped(fields[at]) === one)
    );
    return unescaped(line?.[4]);
  });
  return others.every((one) => one === first) ? first : undefined;
}

/** `undefined`: there is no such file, or others have access to it. */
function privateText(path: string): string | undefined {
  if (!isGranted({ name: "read", path })) return undefined;
  const fs = builtinModule<typeof files>("node:fs");
  const facts = fs?.statSync?.(path, { throwIfNoEntry: false });
  const isPrivate = facts?.isFile() && (isWindows() || (facts.mode & 0o077) === 0);
  return isPrivate ? fs?.readFileSync?.(path, "utf8") : undefined;
}

function unescaped(field: string | undefined): string | undefined {
  return field?.replace(/\\(.)/g, "$1");
}
