/**
 * Parses and validates the command line.
 *
 * @module
 */

import { parseArgs } from "node:util";
import type { DoctorArguments } from "./doctor/doctor.ts";
import { type CommandError, usageError } from "./exit-code.ts";

/** A subcommand with its own arguments. */
export type Subcommand =
  | { readonly name: "help" | "version" | "status" | "watch" | "token" }
  | { readonly name: "isolate" | "release"; readonly id: string }
  | {
    readonly name: "failover";
    readonly to: string;
    readonly from: string | undefined;
    readonly isConfirmed: boolean;
  }
  | { readonly name: "query"; readonly statement: string; readonly params: readonly string[] }
  | ({ readonly name: "doctor" } & DoctorArguments);

/** The parsed command line. */
export interface CommandLine {
  readonly subcommand: Subcommand;
  readonly url: string | undefined;
  readonly tokenFile: string | undefined;
  readonly json: boolean;
}

const OPTIONS = {
  url: { type: "string" },
  "token-file": { type: "string" },
  from: { type: "string" },
  yes: { type: "boolean" },
  processes: { type: "string" },
  pool: { type: "string" },
  json: { type: "boolean" },
  help: { type: "boolean", short: "h" },
  version: { type: "boolean" },
} as const;

/** How many positional arguments each subcommand takes, and how an error message names a missing argument. */
const POSITIONALS: Readonly<
  Record<Subcommand["name"], readonly [least: number, most: number, what: string]>
> = {
  help: [0, Infinity, ""],
  version: [0, 0, ""],
  status: [0, 0, ""],
  watch: [0, 0, ""],
  token: [0, 0, ""],
  isolate: [1, 1, "an endpoint's name"],
  release: [1, 1, "an endpoint's name"],
  failover: [1, 1, "the name of the endpoint to promote"],
  query: [1, Infinity, "a statement"],
  doctor: [0, Infinity, "the URL of a database"],
};

/** Parses the arguments. Throws a {@link CommandError} with the usage exit code if they are invalid. */
export function readArgs(args: readonly string[]): CommandLine {
  const { values, positionals } = parseOptions(args);
  const [command = "help", ...operands] = positionals;
  const name = values.help === true ? "help" : values.version === true ? "version" : command;
  if (!isSubcommand(name)) throw argumentError(`There is no command "${name}"`);
  const subcommand = subcommandOf(name, operands, values);
  const isFailover = subcommand.name === "failover" || subcommand.name === "help";
  if (!isFailover && (values.from !== undefined || values.yes === true)) {
    throw argumentError("--from and --yes apply only to failover");
  }
  const isDoctor = subcommand.name === "doctor" || subcommand.name === "help";
  if (!isDoctor && (values.processes !== undefined || values.pool !== undefined)) {
    throw argumentError("--processes and --pool apply only to doctor");
  }
  if (subcommand.name === "doctor" && (values.url ?? values["token-file"]) !== undefined) {
    throw argumentError("--url and --token-file are for the HTTP API. Write holdfast doctor <url>");
  }
  return {
    subcommand,
    url: values.url,
    tokenFile: values["token-file"],
    json: values.json === true,
  };
}

function parseOptions(args: readonly string[]) {
  try {
    return parseArgs({ args: [...args], options: OPTIONS, allowPositionals: true });
  } catch (error) {
    if (args.some((arg) => /^--token(=|$)/.test(arg))) {
      throw argumentError(
        "A token must not be an argument, because other users could read it: set HOLDFAST_TOKEN",
      );
    }
    throw argumentError(error instanceof Error ? error.message : String(error));
  }
}

function checkOperandCount(name: Subcommand["name"], operands: readonly string[]): void {
  const [min, max, description] = POSITIONALS[name];
  const [first = ""] = operands;
  if (operands.length < min || (min > 0 && first === "")) {
    throw argumentError(`${name} needs ${description}`);
  }
  if (operands.length > max) {
    throw argumentError(`${name} got an unexpected argument "${operands[max]}"`);
  }
}

function subcommandOf(
  name: Subcommand["name"],
  operands: readonly string[],
  { from, yes, processes, pool }: {
    readonly from?: string;
    readonly yes?: boolean;
    readonly processes?: string;
    readonly pool?: string;
  },
): Subcommand {
  checkOperandCount(name, operands);
  const [first = "", ...more] = operands;
  switch (name) {
    case "isolate":
    case "release":
      return { name, id: first };
    case "failover":
      return { name, to: first, from, isConfirmed: yes === true };
    case "query":
      return { name, statement: first, params: more };
    case "doctor": {
      const application = {
        processes: processes === undefined ? undefined : parseCount(processes, "--processes"),
        pool: pool === undefined ? DEFAULT_POOL_MAX : parseCount(pool, "--pool"),
      };
      return { name, urls: operands, application };
    }
    case "help":
    case "version":
    case "status":
    case "watch":
    case "token":
      return { name };
    default:
      return name satisfies never;
  }
}

/** The client's default for `pool.max`. */
const DEFAULT_POOL_MAX = 10;

function parseCount(text: string, option: string): number {
  if (/^[1-9]\d{0,5}$/.test(text)) return Number(text);
  throw argumentError(`${option} takes a number from 1 to 999999`);
}

function isSubcommand(command: string): command is Subcommand["name"] {
  return Object.hasOwn(POSITIONALS, command);
}

function argumentError(message: string): CommandError {
  return usageError(`${message}. See holdfast --help`);
}
