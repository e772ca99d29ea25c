/**
 * Reads a request body within the limits on size, nesting and time.
 *
 * @module
 */

import { parseExactly } from "../../../shared/web/exact-json.ts";
import { beginWait, PLATFORM_CLOCK } from "../../../shared/web/wait.ts";
import { Refusal } from "../refusal.ts";
import type { HttpApiLimits } from "./table.ts";

type BodyReader = Pick<ReadableStreamDefaultReader<Uint8Array>, "read" | "cancel">;

const UTF8 = new TextDecoder();

/** Parses the body as JSON. Returns `undefined` for an empty body. */
export async function readJson(
  request: Request,
  limits: HttpApiLimits,
  isLengthEnforced = false,
): Promise<unknown> {
  const text = await readText(request, limits, isLengthEnforced);
  if (text.trim() === "") return undefined;
  if (depthOf(text, limits.maxDepth) > limits.maxDepth) {
    throw new Refusal("MALFORMED", `The body is nested more than ${limits.maxDepth} deep`);
  }
  try {
    return parseExactly(text);
  } catch {
    throw new Refusal("MALFORMED", "The body is not valid JSON");
  }
}

/** Reads the body as text. `isLengthEnforced` means that the server delivers at most `Content-Length` bytes. */
export async function readText(
  request: Request,
  limits: HttpApiLimits,
  isLengthEnforced = false,
): Promise<string> {
  refuseCompressed(request);
  const { maxBodyBytes, bodyTimeoutMs } = limits;
  const tooLarge = () =>
    new Refusal("TOO_LARGE", `A request body may have at most ${maxBodyBytes} bytes`);
  const length = request.headers.get("content-length");
  if (Number(length) > maxBodyBytes) throw tooLarge();
  const isBounded = isLengthEnforced && length !== null &&
    !request.headers.has("transfer-encoding");
  const reader: BodyReader | undefined = isBounded
    ? inOneChunk(request)
    : request.body?.getReader();
  if (reader === undefined) return "";
  let endWait: ReturnType<typeof beginWait> | undefined;
  const late = new Promise<"late">((resolve) => {
    endWait = beginWait({ clock: PLATFORM_CLOCK, limitMs: bodyTimeoutMs }, () => resolve("late"));
  });
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  let text = "";
  let size = 0;
  try {
    for (;;) {
      const chunk = await Promise.race([reader.read(), late]);
      if (chunk === "late") {
        throw new Refusal("TOO_SLOW", `The body did not arrive within ${bodyTimeoutMs} ms`);
      }
      if (chunk.done) return text + (decoder?.decode() ?? "");
      size += chunk.value.byteLength;
      if (size > maxBodyBytes) throw tooLarge();
      if (isBounded) return UTF8.decode(chunk.value);
      decoder ??= new TextDecoder();
      text += decoder.decode(chunk.value, { stream: true });
    }
  } catch (error) {
    // Discard the rest of the body.
    reader.cancel().catch(() => {});
    throw error;
  } finally {
    endWait?.("done");
  }
}

function refuseCompressed(request: Request): void {
  const encoding = request.headers.get("content-encoding") ?? "identity";
  if (!/^(?:identity)?$/i.test(encoding.trim())) {
    throw new Refusal(
      "MALFORMED",
      "The body is compressed (content-encoding): send it uncompressed",
    );
  }
}

/**
 * Reads the whole body at once, because on Node a body stream takes more CPU time than a database query. `cancel` does
 * nothing: Node's server discards the unread part of the body after the response.
 */
function inOneChunk(request: Request): BodyReader {
  return {
    read: async () => ({ done: false, value: new Uint8Array(await request.arrayBuffer()) }),
    cancel: () => Promise.resolve(),
  };
}

/** The nesting depth of arrays and objects in JSON text. Stops counting once `maxDepth` is exceeded. */
function depthOf(text: string, maxDepth: number): number {
  let depth = 0;
  let deepest = 0;
  for (let at = 0; at < text.length && deepest <= maxDepth; at++) {
    const character = text[at];
    if (character === '"') at = endOfString(text, at);
    else if (character === "[" || character === "{") deepest = Math.max(deepest, ++depth);
    else if (character === "]" || character === "}") depth--;
  }
  return deepest;
}

function endOfString(text: string, start: number): number {
  let at = start + 1;
  while (at < text.length && text[at] !== '"') at += text[at] === "\\" ? 2 : 1;
  return at;
}
