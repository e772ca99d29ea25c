/**
 * The option `cookies` of `withSession()`.
 *
 * @module
 */

import { Inspector } from "../ports/inspector.ts";
import type { SessionOptions } from "./call.ts";

/** The cookies of a request and its response, such as those of `cookies()` in Next.js. */
export interface CookieJar {
  /** Returns a cookie or its value, if the request has it. */
  get(name: string): { readonly value: string } | string | null | undefined;
  /** Sets a cookie of the response. `maxAge` is in seconds. */
  set(
    name: string,
    value: string,
    attributes: {
      maxAge: number;
      path: string;
      httpOnly: boolean;
      secure: boolean;
      sameSite: "lax";
    },
  ): unknown;
}

/** The options of `withSession()`. */
export interface WithSessionOptions extends SessionOptions {
  /**
   * Keeps the bookmark in the cookie that `sessionPerRequest` uses, so that a visitor reads their earlier writes. The
   * cookie is set after a write, also if the work throws. An invalid cookie is ignored.
   */
  readonly cookies?: CookieJar | PromiseLike<CookieJar> | undefined;
}

/** Throws an `OptionError`, which shows neither a cookie nor the bookmark. */
export function checkCookieJar(jar: CookieJar, { bookmark }: SessionOptions): void {
  const inspector = new Inspector();
  if (typeof jar?.get !== "function" || typeof jar.set !== "function") {
    inspector.add("options.cookies", typeof jar, "a cookie jar with get() and set()");
  }
  if (bookmark) inspector.add("options.bookmark", "both", "either bookmark or cookies");
  inspector.finish();
}
