/**
 * The demo's command line.
 *
 * @module
 */

import { parseArgs } from "node:util";

/** The options of a demo run. */
export interface DemoOptions {
  /** Length of the timeline. */
  readonly seconds: number;
  /** Print nothing but one JSON object at the end. */
  readonly json: boolean;
  readonly readers: number;
  readonly writers: number;
  /** Serve the dashboard and run until interrupted. */
  readonly serve: boolean;
  /** The dashboard's port. If undefined, the default port or, if that is in use, any free port. */
  readonly port: number | undefined;
}

/** The parsed command line: options for a run, a request for help, or a usage error. */
export type Command =
  | { readonly kind: "run"; readonly options: DemoOptions }
  | { readonly kind: "help" }
  | { readonly kind: "wrong"; readonly message: string };

/** In a shorter demo, the frozen replica would resume before holdfast could detect the fault. */
export const MIN_SECONDS = 12;
const MAX_SECONDS = 3_600;
/** The limit for `--readers` and `--writers`. The pools stay well below each server's 100 connections. */
const MAX_CALLERS = 200;

/** The default length of a round with `--serve`: long enough to watch each fault and to try the controls. */
const ROUND_SECONDS = 120;

const READERS = 16;
const WRITERS = 4;

export const HELP: string = `Usage: npm run demo -- [options]

Builds a PostgreSQL primary with two streaming replicas in a temporary folder, sends reads and
writes through holdfast, and kills, slows, freezes and fails over the servers meanwhile.
Then, for ten seconds, fresh isolates of a Cloudflare Worker meet a frozen replica, with and without
the Durable Object.

  --seconds <n>   length of the timeline, ${MIN_SECONDS} to ${MAX_SECONDS} (default 30)
  --readers <n>   callers that read, 1 to ${MAX_CALLERS} (default ${READERS})
  --writers <n>   callers that write, 1 to ${MAX_CALLERS} (default ${WRITERS})
  --serve         go on until Ctrl-C and serve the dashboard; --seconds is a round of faults then
                  (default ${ROUND_SECONDS})
  --port <n>      where the dashboard listens, on 127.0.0.1 (default 4680, or one that is free)
  --json          print one JSON object at the end and nothing else (for a pipe: npm run -s demo)
  --help          this text

Exits 1 if a step fails, the database does not hold what callers were told, or (without --serve)
a read fails; 2 for a wrong option; otherwise 0.
`;

/** Reads the arguments after the program's name. */
export function parse(argv: readonly string[]): Command {
  let values: Record<string, string | boolean | undefined>;
  try {
    values = parseArgs({
      args: [...argv],
      options: {
        seconds: { type: "string" },
        readers: { type: "string" },
        writers: { type: "string" },
        json: { type: "boolean" },
        serve: { type: "boolean" },
        port: { type: "string" },
        help: { type: "boolean", short: "h" },
      },
    }).values;
  } catch (error) {
    return { kind: "wrong", message: error instanceof Error ? error.message : String(error) };
  }
  if (values["help"]) return { kind: "help" };
  const problems: string[] = [];
  const whole = <F extends number | undefined>(
    name: string,
    fallback: F,
    min: number,
    max: number,
  ): number | F => {
    const text = values[name];
    if (text === undefined) return fallback;
    const number = /^\d+$/.test(String(text)) ? Number(text) : Number.NaN;
    if (number >= min && number <= max) return number;
    problems.push(
      `--${name} is ${JSON.stringify(text)}, but must be a whole number from ${min} to ${max}`,
    );
    return fallback;
  };
  const serve = values["serve"] === true;
  if (serve && values["json"]) problems.push("--json has no end to print with --serve");
  if (!serve && values["port"] !== undefined) problems.push("--port needs --serve");
  const options: DemoOptions = {
    serve,
    port: whole("port", undefined, 1, 65_535),
    seconds: whole("seconds", serve ? ROUND_SECONDS : 30, MIN_SECONDS, MAX_SECONDS),
    readers: whole("readers", READERS, 1, MAX_CALLERS),
    writers: whole("writers", WRITERS, 1, MAX_CALLERS),
    json: values["json"] === true,
  };
  return problems.length > 0
    ? { kind: "wrong", message: problems.join("\n") }
    : { kind: "run", options };
}
