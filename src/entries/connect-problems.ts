/**
 * Words the problems that `createHoldfast` finds for the caller of `connect()`, who wrote no `endpoints`.
 *
 * @module
 */

import { OptionError, type OptionProblem } from "../errors.ts";
import { RULES } from "../options/generated/rules.ts";
import { type Rules, UNKNOWN_OPTION } from "../ports/inspector.ts";
import type { ValueReader } from "./connect-values.ts";

/** The options of an entry. */
export interface OptionNames {
  /** The connector's options, which belong beside `url`. */
  readonly connectorOptions: Rules;
  /** Options of other drivers, each with its correct form. */
  readonly misplaced?: Readonly<Record<string, string>>;
  /** The options beside the client's that the entry reads itself. */
  readonly ownOptions?: readonly string[];
  /** The connector's options that shape values, which belong among the client's. */
  readonly values?: ValueReader;
  /** An option's path for a caller who did not call `connect`. `index` is that of its target, if it is in one. */
  readonly writtenPath?: (option: string, index: number | undefined) => string;
}

/** The options of the second argument that are not the client's. */
export function ownOptionsOf({ ownOptions = [], values }: OptionNames): readonly string[] {
  return [...ownOptions, ...values?.names ?? []];
}

/** Options of other drivers, each with its form among the client's options. */
const CLIENT_FORMS: Readonly<Record<string, string>> = {
  max: "pool: { max }",
  min: "pool: { min }",
  idleTimeoutMillis: "pool: { idleTimeoutMs }",
  idle_timeout: "pool: { idleTimeoutMs }",
  connectionTimeoutMillis: "pool: { acquireTimeoutMs }",
  query_timeout: "execution: { timeout: { queryMs } }",
  timeout: "execution: { timeout: { queryMs } }",
  timeoutMs: "execution: { timeout: { queryMs } }",
};

/** How an error names the target at an index. */
export function targetPath(target: unknown, index: number): string {
  return Array.isArray(target) && target.length > 0 ? `connect([…])[${index}]` : "connect(…)";
}

/** The error, whose message has the paths as the caller wrote them. Its `problems` keep theirs, for programs. */
export function connectError(
  names: OptionNames,
  target: unknown,
  found: readonly OptionProblem[],
): OptionError {
  const problems: OptionProblem[] = [];
  const written = found.map((one) => {
    const [, at, option = one.path] = /^endpoints\[(\d+)\]\.connector\.?(.*)/.exec(one.path) ?? [];
    const index = at === undefined ? undefined : Number(at);
    // A connector that the caller made may have other options than the entry's own.
    const isOfConnector = index !== undefined && hasMember(target, index, "dialect");
    const problem = isOfConnector ? one : withPlace(names, one, option, index !== undefined);
    problems.push(problem);
    const path = names.writtenPath?.(option, index) ?? pathInConnect(option, index, target);
    return { ...problem, path };
  });
  return Object.assign(new OptionError(written), { problems });
}

function pathInConnect(option: string, index: number | undefined, target: unknown): string {
  if (index === undefined) return option === "endpoints" ? "connect([…])" : option;
  const path = targetPath(target, index);
  if (option === "") return path;
  const hasAlias = hasMember(target, index, "connectionString");
  return `${hasAlias ? option.replace(/^url\b/, "connectionString") : option} in ${path}`;
}

function hasMember(target: unknown, index: number, name: string): boolean {
  return name in Object([target].flat()[index]);
}

/** Says where an unknown option belongs, if it or a similar name is known in either argument. */
function withPlace(
  names: OptionNames,
  problem: OptionProblem,
  option: string,
  isInTarget: boolean,
): OptionProblem {
  if (problem.value !== UNKNOWN_OPTION || option.includes(".")) return problem;
  const { connectorOptions, misplaced } = names;
  const ofClient = [...ownOptionsOf(names), "deferUrlCheck", ...Object.keys(RULES[""])]
    .filter((name) => name !== "endpoints");
  const forms: Record<string, string> = { replicas: "connect([primary, replica])" };
  for (const name of Object.keys(connectorOptions)) {
    const isAddress = /^(?:url|connectionString|hyperdrive)$/.test(name);
    forms[name] = `connect({ ${isAddress ? "" : "url, "}${name} })`;
  }
  for (const name of [...ofClient, ...Object.keys(CLIENT_FORMS)]) {
    const form = CLIENT_FORMS[name] ?? name;
    forms[name] = isInTarget ? `connect(url, { ${form} })` : form;
  }
  const known = Object.entries({ ...forms, ...misplaced });
  const exact = known.find(([name]) => name === option);
  if (exact) return { ...problem, value: "a misplaced option", allowed: exact[1] };
  const spellings = spellingsOf(option);
  const similar = known.find(([name]) => spellingsOf(name).some((one) => spellings.includes(one)));
  const all = isInTarget ? problem.allowed : `one of ${ofClient.join(", ")}`;
  return { ...problem, allowed: similar?.[1] ?? all };
}

/** A name in lower case, whole and without each of its letters. Names that differ by one typing error share one. */
function spellingsOf(name: string): string[] {
  const lower = name.toLowerCase();
  return [lower, ...Array.from(lower, (_, at) => lower.slice(0, at) + lower.slice(at + 1))];
}
