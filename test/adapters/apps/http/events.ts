/**
 * Reads server-sent events from a `fetch` response.
 *
 * @module
 */

/** A parsed server-sent event. */
export interface SentEvent {
  readonly id: string | undefined;
  readonly event: string | undefined;
  readonly data: unknown;
}

/** Reads the events of a response in order. */
export interface EventReader extends AsyncDisposable {
  /** Returns the next event that matches, and skips the events before it. */
  next(isWanted: (event: SentEvent) => boolean): Promise<SentEvent>;
}

/** Starts reading an event stream. */
export function readEvents(response: Response): EventReader {
  if (response.body === null) throw new Error("There is no body to read events from");
  const reader = response.body.pipeThrough(new TextDecoderStream() as never).getReader();
  let text = "";
  return {
    async next(isWanted) {
      for (;;) {
        const end = text.indexOf("\n\n");
        if (end < 0) {
          const { done, value } = await reader.read();
          if (done) throw new Error("The event stream ended");
          text += value as string;
          continue;
        }
        const event = parse(text.slice(0, end));
        text = text.slice(end + 2);
        if (event !== undefined && isWanted(event)) return event;
      }
    },
    async [Symbol.asyncDispose]() {
      await reader.cancel();
    },
  };
}

function parse(text: string): SentEvent | undefined {
  const field = (name: string): string | undefined =>
    new RegExp(`^${name}: (.*)$`, "m").exec(text)?.[1];
  const data = field("data");
  if (data === undefined) return undefined;
  return { id: field("id"), event: field("event"), data: JSON.parse(data) as unknown };
}
