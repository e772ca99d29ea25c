/**
 * Gets a session's bookmark into the response of its request, and warns if the bookmark of a write is dropped.
 *
 * @module
 */

import type { Holdfast } from "../../../src/holdfast.ts";
import type { Session } from "../../../src/session.ts";
import type { HeaderSource } from "./bookmark-carrier.ts";
import { dropsBookmark, isThrownResponse, warnOfDroppedBookmark } from "./dropped-bookmark.ts";
import { isPlainResponse, takesHeader } from "./exchange.ts";
import type { Exchange } from "./frameworks.ts";
import { h3EventIn, runH3Handler } from "./h3.ts";
import { addHeaderTo } from "./node-response.ts";

type Handler = () => Promise<unknown>;
type PendingHeader = ReturnType<HeaderSource>;

/** Serves one call of a wrapper that carries bookmarks in a cookie or a header. */
export class BookmarkDelivery {
  readonly #db: Holdfast;
  readonly #session: Session;
  readonly #args: unknown[];
  readonly #exchange: Exchange;
  readonly #header: HeaderSource | undefined;
  readonly #bookmarks: Session["~parts"]["bookmarks"];
  /** Nested wrappers share their bookmarks. Only the outermost one with a carrier has to set the header. */
  readonly #isOutermost: boolean;
  #isH3 = false;

  /** `header` fetches the response header. It is `undefined` if the handler was called without an HTTP request. */
  constructor(
    db: Holdfast,
    session: Session,
    { args, exchange }: { readonly args: unknown[]; readonly exchange: Exchange },
    header: HeaderSource | undefined,
  ) {
    this.#db = db;
    this.#session = session;
    this.#args = args;
    this.#exchange = exchange;
    this.#header = header;
    this.#bookmarks = session["~parts"].bookmarks;
    this.#isOutermost = this.#bookmarks?.isCarried === false;
    if (header !== undefined) this.#setCarried(true);
  }

  /** Hooks into a response of `node:http` or h3, which may be sent while the handler runs. Returns the handler to run. */
  attach(handler: Handler): Handler {
    const header = this.#header, { response } = this.#exchange;
    if (header === undefined) return handler;
    if (response !== undefined) addHeaderTo(response, header, this.#onMissed);
    const h3 = h3EventIn(this.#args);
    if (h3 === undefined) return handler;
    this.#isH3 = true;
    return () => runH3Handler(handler, h3, header, this.#onMissed);
  }

  /** The header to add to what the handler has thrown. Only a plain `Response` gets one. */
  headerForThrown(thrown: unknown): PendingHeader {
    if (this.#exchange.response !== undefined) return undefined;
    if (this.#header && isPlainResponse(thrown)) return this.#header(thrown);
    if (isThrownResponse(thrown)) this.#onMissed();
    return undefined;
  }

  /** Called when the handler has settled. A response of `node:http` may be sent later, and then still gets the header. */
  end(): void {
    if (this.#exchange.response === undefined) this.#setCarried(false);
  }

  /** Whether the request has written, and only the handler's result can carry the bookmark. */
  get isDueInResult(): boolean {
    return this.#bookmarks?.own.hasWritten === true && this.#exchange.response === undefined &&
      !this.#isH3;
  }

  headerForResult(result: unknown): PendingHeader {
    if (dropsBookmark(result, this.#exchange.request, this.#args)) this.#onMissed();
    return takesHeader(result, this.#args) ? this.#header?.(result) : undefined;
  }

  #setCarried(isCarried: boolean): void {
    if (this.#isOutermost && this.#bookmarks) this.#bookmarks.isCarried = isCarried;
  }

  readonly #onMissed = (): void => {
    if (this.#isOutermost && this.#session["~hasWritten"]) warnOfDroppedBookmark(this.#db);
  };
}
