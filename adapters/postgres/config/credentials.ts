/**
 * Who logs in: fixed, or asked for anew with every connection.
 *
 * @module
 */

import type { ConnectorProblem } from "../../../src/ports.ts";
import { credentialsFailure } from "../protocol/failure.ts";
import type { ConnectDeadline } from "../connection/connect-deadline.ts";
import { isWorkerd } from "../connection/workerd.ts";

/** A password, or how to get one: asked anew for every connection, under the connect's deadline. */
export type Password = string | (() => string | Promise<string>);

/** A user's name, or how to get it: asked anew for every connection, before the password. */
export type User = string | (() => string | Promise<string>);

/** A user and the password that belongs to it; `username` is the same as `user`, as Vault and AWS write it. */
export type Credentials =
  | { readonly user: string; readonly password: string }
  | { readonly username: string; readonly password: string };

/** How to get both at once. */
export type CredentialsSource = () => Credentials | Promise<Credentials>;

/** The options that say who logs in. */
export interface Identity {
  readonly user: User | undefined;
  readonly password: Password | undefined;
  readonly credentials: CredentialsSource | undefined;
}

/** What one login is made with. */
export interface Login {
  readonly user: string | undefined;
  readonly password: string | undefined;
}

/** `credentials` says both: who gives one of them beside it means something else. */
export function credentialsProblems(
  options: Partial<Record<keyof Identity, unknown>>,
): ConnectorProblem[] {
  if (options.credentials === undefined) return [];
  return (["user", "password"] as const).filter((path) => options[path] !== undefined)
    .map((path) => ({
      path,
      value: "given beside credentials",
      allowed: "nothing: credentials provides it",
    }));
}

/**
 * Asks for them, one connection after the other: `user` and `password` may both tell of what the first of them fetched, and
 * must not get into another connection's pair.
 */
export class LoginSource {
  #last: Promise<unknown> = Promise.resolve();

  /** Rejects with a `Failure` in phase `connecting`. */
  async next(identity: Identity, deadline: ConnectDeadline): Promise<Login> {
    const { user, password, credentials } = identity;
    if (credentials === undefined && typeof user !== "function" && typeof password !== "function") {
      return { user, password };
    }
    // One function has nothing to be mixed up with; and in Workers no request may wait for another one.
    const isAlone = typeof user !== "function" || typeof password !== "function" || isWorkerd;
    const asked = isAlone ? ask(identity) : this.#last.then(() => ask(identity));
    const login = deadline.race(asked);
    // One that never answers holds up the next until its own time is over.
    if (!isAlone) this.#last = login.catch(() => {});
    try {
      return await login;
    } catch (thrown) {
      throw credentialsFailure(thrown);
    }
  }
}

async function ask({ user, password, credentials }: Identity): Promise<Login> {
  if (credentials !== undefined) {
    const both = await credentials();
    return {
      user: nameOf("user" in both ? both.user : both.username),
      password: both.password,
    };
  }
  const name = typeof user === "function" ? nameOf(await user()) : user;
  return { user: name, password: typeof password === "function" ? await password() : password };
}

/** Without one the system's user would log in. */
function nameOf(value: unknown): string {
  if (typeof value === "string" && value !== "") return value;
  throw new TypeError("the function gave no user");
}
