/**
 * Parses server-sent events from a response body (WHATWG HTML, 9.2 "Server-sent events").
 *
 * @module
 */

export interface ServerSentEvent {
  readonly event: string;
  readonly data: string;
  /** The last event ID received, in this event or an earlier event. */
  readonly id: string;
}

/** `readEvents` throws if its buffer exceeds this many UTF-16 code units. The HTTP API's events are far shorter. */
const MAX_LENGTH = 10_000_000;

/** Yields each complete event until the body ends. */
export async function* readEvents(
  body: ReadableStream<Uint8Array>,
): AsyncGenerator<ServerSentEvent> {
  const decoder = new TextDecoder();
  let rest = "";
  let id = "";
  for await (const chunk of body) {
    rest += decoder.decode(chunk, { stream: true });
    if (rest.length > MAX_LENGTH) throw new Error("The HTTP API sent an event that is too large");
    const blocks = rest.split(/\r?\n\r?\n/);
    rest = blocks.pop() ?? "";
    for (const block of blocks) {
      const fields = fieldsOf(block);
      id = fields.get("id") ?? id;
      const data = fields.get("data");
      if (data !== undefined) yield { event: fields.get("event") ?? "message", data, id };
    }
  }
}

/** Parses one event's fields. Repeated fields are joined by newlines; comment lines (keep-alives) are skipped. */
function fieldsOf(block: string): ReadonlyMap<string, string> {
  const fields = new Map<string, string>();
  for (const line of block.split(/\r?\n/)) {
    // JSON may contain U+2028 and U+2029, which a dot matches only with the flag `s`.
    const [, name = "", value = ""] = /^([^:]+)(?:: ?(.*))?$/s.exec(line) ?? [];
    if (name === "") continue;
    const before = fields.get(name);
    fields.set(name, before === undefined ? value : `${before}\n${value}`);
  }
  return fields;
}
