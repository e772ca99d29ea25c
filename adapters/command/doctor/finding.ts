/**
 * One finding, and how it is put into the words of its entry in `findings/`.
 *
 * @module
 */

import { harmless } from "../text.ts";
import type { Platform } from "./facts.ts";
import {
  ENTRIES,
  type Entry,
  type EntryName,
  type FindingCode,
  type Level,
} from "./findings/all.ts";
import { ON_PLATFORM } from "./findings/platforms.ts";

/** Without words yet: those depend on the platform, which is known only when all servers have answered. */
export interface Finding {
  readonly code: FindingCode;
  readonly entry: EntryName;
  /** The addresses that it is about. */
  readonly servers: readonly string[];
  readonly values: Readonly<Record<string, Value>>;
}

/** As `--json` prints it. */
export interface WordedFinding {
  readonly code: FindingCode;
  readonly level: Level;
  readonly servers: readonly string[];
  readonly says: string;
  readonly advice?: string;
  readonly commands?: readonly string[];
}

/** The names in `<…>`. */
type Holes<Text> = Text extends `${string}<${infer Name}>${infer Rest}` ? Name | Holes<Rest>
  : never;
type TextsOf<Words> = {
  [Key in keyof Words]: Words[Key] extends readonly string[] ? Words[Key][number] : Words[Key];
}[keyof Words];

/** A value of several lines makes several commands. */
type Value = string | number | readonly string[];
/** What an entry wants to be told. */
export type ValuesOf<Name extends EntryName> = Readonly<
  Record<Holes<TextsOf<(typeof ENTRIES)[Name]>>, Value>
>;

const HOLE = /<(\w+)>/g;

export function finding<Name extends EntryName>(
  entry: Name,
  servers: readonly string[],
  values: ValuesOf<Name>,
): Finding {
  const code = entry.replace(/\/.*/, "") as FindingCode; // each case has the entry of its code
  return { code, entry, servers: [...new Set(servers)], values };
}

/** What servers wrote is text in it, and nothing that a terminal obeys. */
export function worded(
  { code, entry, servers, values }: Finding,
  platform: Platform | undefined,
): WordedFinding {
  const words: Entry = { ...ENTRIES[entry], ...platform && ON_PLATFORM[platform.kind][entry] };
  const { level, says, advice, commands } = words;
  const known: Finding["values"] = {
    ...platform && { platform: platform.name, cluster: shellWord(platform.cluster) },
    ...values,
  };
  const fill = (text: string): string =>
    text.replaceAll(HOLE, (_, name: string) => {
      const value = known[name] ?? "";
      return typeof value === "object" ? value.map(harmless).join("\n") : harmless(String(value));
    });
  return {
    code,
    level,
    servers,
    says: fill(says),
    ...(advice === undefined ? {} : { advice: fill(advice) }),
    ...(commands === undefined
      ? {}
      : { commands: commands.flatMap((one) => fill(one).split("\n")) }),
  };
}

/** The server chose the name, and people paste the command into a shell. */
function shellWord(name: string): string {
  return /^\w[\w./-]*$/.test(name) ? name : "CLUSTER";
}
