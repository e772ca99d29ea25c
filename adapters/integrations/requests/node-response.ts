/**
 * Adds the header with the bookmark (the read-your-writes token) to a `node:http` response. A handler can start sending
 * at any time, but the bookmark is fetched asynchronously. The handler's output is buffered until the bookmark arrives.
 * Meanwhile the response behaves as if the output had been sent.
 *
 * @module
 */

import type { HeaderSource, ResponseHeader } from "./bookmark-carrier.ts";

type ResponseMethod = (...args: unknown[]) => unknown;

/** The members of Node's `ServerResponse` that holdfast uses. */
export interface NodeResponse {
  statusCode: number;
  statusMessage: string | undefined;
  readonly headersSent: boolean;
  readonly writableNeedDrain?: boolean;
  setHeader(name: string, value: unknown): unknown;
  getHeader(name: string): unknown;
  removeHeader(name: string): unknown;
  emit(event: string): unknown;
  once?(event: string, listener: () => void): unknown;
  destroy(error: unknown): unknown;
  writeHead: ResponseMethod;
  flushHeaders: ResponseMethod;
  write: ResponseMethod;
  end: ResponseMethod;
}

const SEND_METHODS = ["writeHead", "flushHeaders", "write", "end"] as const;
const HEADER_METHODS = ["setHeader", "setHeaders", "appendHeader", "removeHeader"];

type SendMethodName = typeof SEND_METHODS[number];

/**
 * Calls `header` when the handler first sends output. If `header` returns a promise, the output is buffered until the
 * promise resolves, and is then sent with the resulting header. Calls `onMissed` if the response ends without that.
 */
export function addHeaderTo(
  response: NodeResponse,
  header: HeaderSource,
  onMissed?: () => void,
): void {
  let buffered: BufferedResponse | undefined;
  let isReleased = false;
  const release = (given: ResponseHeader | undefined): void => {
    isReleased = true;
    buffered?.send(given);
  };
  for (const name of SEND_METHODS) {
    const method = response[name];
    response[name] = (...given) => {
      if (isReleased || isRefused(response, name, given)) return method.apply(response, given);
      const promised = buffered !== undefined || response.headersSent
        ? undefined
        : header(response);
      if (buffered === undefined && promised === undefined) {
        if (name === "end") onMissed?.();
        return method.apply(response, given);
      }
      const args = name === "writeHead" ? applyHead(response, given) : given;
      buffered ??= new BufferedResponse(response);
      promised?.then(release).catch((error: unknown) => response.destroy(error));
      return buffered.add(name, () => method.apply(response, args));
    };
  }
}

/**
 * Whether Node rejects the call's status or body. Such a call is not buffered, so that the handler receives the error.
 */
function isRefused(
  response: NodeResponse,
  name: SendMethodName,
  [first]: readonly unknown[],
): boolean {
  const status = Number(name === "writeHead" ? first : response.statusCode);
  if (!response.headersSent && !(status >= 100 && status < 1_000)) return true;
  if (typeof first === "string" || ArrayBuffer.isView(first)) return false;
  return name === "write" || (name === "end" && Boolean(first) && typeof first !== "function");
}

/**
 * Applies the status and headers of a `writeHead` call now, and returns its arguments without the headers. If passed
 * later, those headers would overwrite the bookmark cookie.
 */
function applyHead(response: NodeResponse, [status, ...rest]: readonly unknown[]): unknown[] {
  if (response.headersSent) refuseHeaders();
  const message = typeof rest[0] === "string" ? [rest[0]] : [];
  const headers = rest.find((one) => typeof one === "object" && one !== null) ?? {};
  if (Array.isArray(headers)) {
    const flat: unknown[] = Array.isArray(headers[0]) ? headers.flat() : headers;
    const names = flat.filter((_name, index) => index % 2 === 0).map(String);
    for (const name of names) response.removeHeader(name);
    names.forEach((name, index) => append(response, name, flat[2 * index + 1]));
  } else for (const [name, value] of Object.entries(headers)) response.setHeader(name, value);
  response.statusCode = Number(status);
  return [status, ...message];
}

/** Adds a cookie to the others, and replaces any other header. */
export function putNodeHeader(response: NodeResponse, [name, value]: ResponseHeader): void {
  if (name === "set-cookie") append(response, name, value);
  else response.setHeader(name, value);
}

/** Appends a header value. Node's `appendHeader` would mutate the handler's array, which other responses may share. */
function append(response: NodeResponse, name: string, value: unknown): void {
  const before = response.getHeader(name);
  response.setHeader(name, before === undefined ? value : [before, value].flat());
}

function refuseHeaders(): never {
  const error = new Error("The headers of this response have been sent already");
  throw Object.assign(error, { code: "ERR_HTTP_HEADERS_SENT" });
}

/** Buffers the output calls of a response until the bookmark is available. */
class BufferedResponse {
  readonly #response: NodeResponse;
  readonly #status: Pick<NodeResponse, "statusCode" | "statusMessage">;
  readonly #calls: (() => unknown)[] = [];
  /**
   * The original descriptors of the overridden properties. `undefined` means that the response had no such own
   * property.
   */
  readonly #replaced = new Map<string, PropertyDescriptor | undefined>();
  #needsDrain = false;

  constructor(response: NodeResponse) {
    this.#response = response;
    this.#status = { statusCode: response.statusCode, statusMessage: response.statusMessage };
    // Middleware checks `headersSent` before sending its own response. express-session checks `_header`.
    this.#replace("headersSent", true);
    this.#replace("_header", "\r\n");
    for (const name of HEADER_METHODS) this.#replace(name, refuseHeaders);
  }

  /** Buffers a call and returns a substitute result: `false` (backpressure) for `write`, otherwise the response. */
  add(name: SendMethodName, call: () => unknown): unknown {
    this.#calls.push(call);
    if (name === "end") {
      for (const flag of ["writableEnded", "finished"]) this.#replace(flag, true);
    }
    this.#needsDrain ||= name === "write";
    return name === "write" ? false : this.#response;
  }

  send(header: ResponseHeader | undefined): void {
    const response = this.#response;
    for (const [name, own] of this.#replaced) {
      if (own === undefined) Reflect.deleteProperty(response, name);
      else Object.defineProperty(response, name, own);
    }
    Object.assign(response, this.#status);
    if (header !== undefined) putNodeHeader(response, header);
    for (const call of this.#calls) call();
    if (this.#needsDrain && response.writableNeedDrain !== true) response.emit("drain");
  }

  #replace(name: string, value: unknown): void {
    if (this.#replaced.has(name)) return;
    this.#replaced.set(name, Object.getOwnPropertyDescriptor(this.#response, name));
    Object.defineProperty(this.#response, name, { value, configurable: true, writable: true });
  }
}
