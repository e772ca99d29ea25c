/**
 * The variables that hold a database URL, and the notes about those that `doctor` was not given. It
 * connects to none of them by itself: they may lead to an unrelated database.
 *
 * @module
 */

import process from "node:process";
import { DEV_VARS, EnvFiles } from "../env-files.ts";
import { MYSQL } from "./collect/targets.ts";
import { type DoctorFinding, finding } from "./finding.ts";
import { list } from "./format.ts";

const POSTGRES = /^postgres(?:ql)?:\/\//i;
/** A name that is safe to print, and to paste into a shell. */
const NAME = /^\w[\w.-]*$/;

export interface UrlVariable {
  readonly name: string;
  readonly url: string;
  /** It is in `.dev.vars`, where Wrangler takes it from, but `doctor` finds another value first. */
  readonly isOverridden: boolean;
}

/** Those of the environment and of the current folder's files, sorted by name. */
export function urlVariables(): readonly UrlVariable[] {
  const ofWrangler = nonEmpty(new EnvFiles(".", [DEV_VARS]).all());
  const used = new Map([
    ...ofWrangler,
    ...nonEmpty(new EnvFiles().all()),
    ...nonEmpty(process.env),
  ]);
  return [...used, ...ofWrangler.filter(([name, url]) => used.get(name) !== url)]
    .filter(([name, url]) => NAME.test(name) && (POSTGRES.test(url) || MYSQL.test(url)))
    .map(([name, url]) => ({ name, url, isOverridden: used.get(name) !== url }))
    .toSorted((one, other) => one.name.localeCompare(other.name, "en"));
}

function nonEmpty(variables: Record<string, string | undefined>): [string, string][] {
  return Object.entries(variables).filter((entry): entry is [string, string] => Boolean(entry[1]));
}

/** `given`: the command's arguments. `urls`: the URL that each of them stands for. */
export function uncheckedVariables(
  variables: readonly UrlVariable[],
  given: readonly string[],
  urls: readonly string[],
): readonly DoctorFinding[] {
  const unchecked = variables.filter(({ url }) => !urls.includes(url));
  const mysql = unchecked.filter(({ url }) => MYSQL.test(url));
  const postgres = unchecked.filter(({ url }) => POSTGRES.test(url));
  const overridden = postgres.filter(({ isOverridden }) => isOverridden);
  const passable = postgres.filter(({ isOverridden }) => !isOverridden);
  const args = [
    ...given.map((one, i) => one === urls[i] ? `<URL ${i + 1}>` : one),
    ...new Map(passable.map(({ url, name }) => [url, name])).values(),
  ].join(" ");
  return [
    ...passable.length > 0 ? [finding("unchecked", [], { names: namesOf(passable), args })] : [],
    ...overridden.map(({ name }) => finding("unchecked/overridden", [], { name })),
    ...mysql.length > 0 ? [finding("unchecked/mysql", [], { names: namesOf(mysql) })] : [],
  ];
}

export function namesOf(variables: readonly UrlVariable[]): string {
  return list([...new Set(variables.map(({ name }) => name))]);
}
