/**
 * The chaos run's command line.
 */

import { parseArgs } from "node:util";
import type { Promoter } from "./client-options.ts";

/** What is to be run. */
export interface ChaosOptions {
  readonly minutes: number;
  readonly seed: number;
  readonly clients: number;
  readonly promoter: Promoter;
  /** Print nothing but one JSON object at the end. */
  readonly json: boolean;
}

/** A parsed command line: run, print the help, or say what is wrong. */
export type Command =
  | { readonly kind: "run"; readonly options: ChaosOptions }
  | { readonly kind: "help" }
  | { readonly kind: "wrong"; readonly message: string };

const MAX_MINUTES = 24 * 60;
const MAX_CLIENTS = 5;
const MAX_SEED = 2 ** 31 - 1;

export const HELP: string = `Usage: npm run chaos -- [options]

Builds a PostgreSQL primary with two synchronous replicas (ANY 1) behind proxies, lets several
processes write and read through holdfast, and kills, freezes, restarts and cuts off servers and
clients meanwhile. Afterwards a checker reads what every call was told against what is there.

  --minutes <n>   how long faults are played, up to ${MAX_MINUTES} (default 1; fractions will do)
  --seed <n>      what faults and load are drawn from (default: drawn)
  --clients <n>   processes with a holdfast each, 1 to ${MAX_CLIENTS} (default 2)
  --by <who>      who fails over: holdfast (default), or operator: the harness, by hand
  --json          print one JSON object at the end and nothing else
  --help          this text

Exits 0 when no rule was broken, 1 when one was, 2 for a wrong option.
`;

/** Reads the arguments after the program's name. `draw` gives a seed where none is given. */
export function parse(argv: readonly string[], draw: () => number): Command {
  try {
    const { values } = parseArgs({
      args: [...argv],
      options: {
        minutes: { type: "string", default: "1" },
        seed: { type: "string" },
        clients: { type: "string", default: "2" },
        by: { type: "string", default: "holdfast" },
        json: { type: "boolean", default: false },
        help: { type: "boolean", short: "h", default: false },
      },
    });
    if (values.help) return { kind: "help" };
    const { by } = values;
    if (by !== "holdfast" && by !== "operator") {
      throw new Error(`--by is ${JSON.stringify(by)}, but must be holdfast or operator`);
    }
    const options: ChaosOptions = {
      minutes: number("minutes", values.minutes, 0.05, MAX_MINUTES),
      seed: values.seed === undefined ? draw() : whole("seed", values.seed, MAX_SEED),
      clients: whole("clients", values.clients, MAX_CLIENTS),
      promoter: by,
      json: values.json,
    };
    return { kind: "run", options };
  } catch (error) {
    return { kind: "wrong", message: error instanceof Error ? error.message : String(error) };
  }
}

function number(name: string, text: string, least: number, most: number): number {
  const value = text.trim() === "" ? Number.NaN : Number(text);
  if (value >= least && value <= most) return value;
  throw new Error(`--${name} is ${JSON.stringify(text)}, but must be ${least} to ${most}`);
}

function whole(name: string, text: string, most: number): number {
  const value = number(name, text, 1, most);
  if (Number.isInteger(value)) return value;
  throw new Error(`--${name} is ${JSON.stringify(text)}, but must be whole numbers`);
}
