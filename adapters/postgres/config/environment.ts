/**
 * What the environment adds to a connector's options.
 *
 * @module
 */

import { userInfo } from "node:os";
import process from "node:process";
import type { Account } from "../protocol/authentication.ts";
import type { Login } from "./credentials.ts";

/** Who logs in to which database, with the defaults filled in. */
export function accountOf(login: Login, database: string | undefined): Account {
  const { env } = process;
  const user = login.user || env["PGUSERNAME"] || env["PGUSER"] || systemUser();
  const password = login.password || env["PGPASSWORD"] || "";
  return { user, password, database: database || env["PGDATABASE"] || user };
}

function systemUser(): string {
  try {
    return userInfo().username;
  } catch {
    return process.env["USERNAME"] || process.env["USER"] || process.env["LOGNAME"] || "";
  }
}
