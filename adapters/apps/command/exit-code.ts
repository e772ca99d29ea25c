/**
 * The command's exit codes, and the error that carries an exit code.
 *
 * @module
 */

/** Scripts depend on these numbers, so they must not change. */
export const EXIT = {
  success: 0,
  /** The request was rejected or not confirmed, an endpoint is unavailable, or `doctor` found a problem. */
  failure: 1,
  /** Invalid usage: nothing was changed. */
  usage: 2,
  /** No holdfast HTTP API responded at the URL, or `doctor` could not inspect any server. */
  unreachable: 3,
} as const;

export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

/** Ends the command with a message for the user and an exit code. */
export class CommandError extends Error {
  override readonly name = "CommandError";
  readonly exitCode: ExitCode;
  /** The error object from the HTTP API's response, which `--json` prints. */
  readonly problem: unknown;

  constructor(exitCode: ExitCode, message: string, problem?: unknown) {
    super(message);
    this.exitCode = exitCode;
    this.problem = problem;
  }
}

/** The error for invalid usage, after which nothing was changed. */
export function usageError(message: string): CommandError {
  return new CommandError(EXIT.usage, message);
}
