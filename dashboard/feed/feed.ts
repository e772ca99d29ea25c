/**
 * Reads the HTTP API's event stream (`/events`) while the page is open, and reconnects with exponential backoff.
 *
 * @module
 */

import { createFrameReader, type EventFrame } from "./frames.ts";
import { type DashboardApi, RequestError } from "./api.ts";

/** The state of the connection to the event stream. */
export type FeedConnection =
  | { readonly state: "connecting" }
  | { readonly state: "live" }
  /** Disconnected. Another attempt follows. */
  | { readonly state: "lost" }
  /** The HTTP API rejected the token (401 or 403), so the feed does not reconnect. */
  | { readonly state: "refused"; readonly because: string };

/** Receives a feed's events and the changes of its connection state. */
export interface FeedListener {
  readonly onFrame: (frame: EventFrame) => void;
  /** A stream has begun. It may come from another process or isolate than the one before. */
  readonly onRenewal: () => void;
  readonly onConnection: (connection: FeedConnection) => void;
}

/** Statistics arrive every second, so a connection without data for this long is dead, even if TCP reports no error. */
const IDLE_TIMEOUT_MS = 8_000;
const STATS_EVERY_MS = 1_000;
const MIN_BACKOFF_MS = 500;
const MAX_BACKOFF_MS = 10_000;

/** A subscription to the event stream. */
export interface Feed {
  /** Skips the rest of the backoff delay. */
  readonly reconnectNow: () => void;
  readonly close: () => void;
}

/** Opens a feed, and keeps it open until `close`. */
export function openFeed(
  api: DashboardApi,
  { onFrame, onRenewal, onConnection }: FeedListener,
): Feed {
  const closed = new AbortController();
  let lastId: string | undefined;
  let failures = 0;
  let reconnectNow = (): void => {};

  const read = async (): Promise<void> => {
    const idle = new AbortController();
    let watchdog = setTimeout(() => idle.abort(), IDLE_TIMEOUT_MS);
    try {
      const response = await api.request(`events?stats=${STATS_EVERY_MS}&renews=true`, {
        headers: lastId === undefined ? {} : { "last-event-id": lastId },
        signal: AbortSignal.any([closed.signal, idle.signal]),
      });
      onRenewal();
      const reader = response.body?.pipeThrough(new TextDecoderStream()).getReader();
      const parse = createFrameReader();
      for (;;) {
        const chunk = await reader?.read();
        if (chunk === undefined || chunk.done) return;
        clearTimeout(watchdog);
        watchdog = setTimeout(() => idle.abort(), IDLE_TIMEOUT_MS);
        onConnection({ state: "live" });
        failures = 0;
        for (const frame of parse(chunk.value)) {
          lastId = frame.id ?? lastId;
          onFrame(frame);
        }
      }
    } finally {
      clearTimeout(watchdog);
    }
  };

  const backOff = async (): Promise<void> => {
    const longest = Math.min(MAX_BACKOFF_MS, MIN_BACKOFF_MS * 2 ** failures);
    failures++;
    // Jitter keeps all open dashboards from reconnecting at the same moment.
    const ms = longest * (0.5 + Math.random() / 2);
    onConnection({ state: "lost" });
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, ms);
      reconnectNow = () => {
        clearTimeout(timer);
        resolve();
      };
    });
  };

  const run = async (): Promise<void> => {
    while (!closed.signal.aborted) {
      try {
        const openedAt = Date.now();
        await read();
        // A Worker ends each stream after a while.
        if (Date.now() - openedAt > MAX_BACKOFF_MS) continue;
      } catch (error) {
        if (error instanceof RequestError && error.isRefusal) {
          onConnection({ state: "refused", because: error.message });
          return;
        }
      }
      if (!closed.signal.aborted) await backOff();
    }
  };
  void run();

  const onOnline = (): void => reconnectNow();
  addEventListener("online", onOnline);
  return {
    reconnectNow: onOnline,
    close: () => {
      removeEventListener("online", onOnline);
      closed.abort();
      reconnectNow();
    },
  };
}
