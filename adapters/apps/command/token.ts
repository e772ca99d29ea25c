/**
 * The `token` subcommand: generates a token for the HTTP API, and its hash for `options.tokens`.
 *
 * @module
 */

import { hashToken, newToken } from "../http/access/tokens.ts";
import { EXIT, type ExitCode } from "./exit-code.ts";
import { print, printDiagnostic, printJson } from "./terminal.ts";

/** Prints a random token and its hash. Neither is stored. */
export async function printNewToken(json: boolean): Promise<ExitCode> {
  const token = newToken();
  const hash = await hashToken(token);
  if (json) printJson({ token, hash });
  else {
    print(`token  ${token}`);
    print(`hash   ${hash}`);
    printDiagnostic(
      "The token is for the caller, and is shown only once. The hash is for options.tokens",
    );
  }
  return EXIT.success;
}
