/**
 * The rules of a deployed Worker that local workerd lacks. This module runs in the isolate, before the Worker's own code.
 * Tests read `globalThis.deployed`.
 *
 * - The clock stands still while code runs, and never passes the request's next timer. A delay loses its fraction, and a
 *   timer's callback sees exactly its scheduled time (workerd's `io/io-context.c++`).
 * - A request or a Durable Object has six pending connects or fetches, and further ones are queued
 *   (developers.cloudflare.com/workers/platform/limits). An abort ends a fetch (`api/http.c++`), but nothing cancels a
 *   connect: without an answer it fails after 21 s (`api/sockets.c++`, cloudflare/workerd#2060).
 */

import * as nativeSockets from "cloudflare:sockets";

const MAX_PENDING = 6;
const CONNECT_FAILS_AFTER_MS = 21_000;
/** No API reports the end of a turn, so the clock stands still for this many microtasks. */
const TURN_MICROTASKS = 200;
/** A request that has not run for this long after it was due to has ended. */
const ENDED_AFTER_MS = 2_000;

const local = {
  now: Date.now,
  setTimeout: setTimeout.bind(globalThis),
  clearTimeout: clearTimeout.bind(globalThis),
  fetch: fetch.bind(globalThis),
};

/**
 * The isolate's counts: timers that were set, connects or fetches that had to wait for one of the six, and for each port
 * the most that one context had pending or queued.
 */
const counts = globalThis.deployed = { timers: 0, queued: 0, mostByPort: {} };
const portOf = (address) => address.port ?? /:(\d+)/.exec(address.url ?? address)?.[1];

/** A request or a Durable Object. */
class Context {
  /** Throws when another context reads it. */
  #mark = new WebSocketPair()[0];
  now = 0;
  ranAt = 0;
  /** The scheduled time of each timer, by its id. */
  timers = new Map();
  /** Its connects and fetches without an answer. The first six have begun. */
  pending = [];

  get isRunning() {
    try {
      return this.#mark.readyState >= 0;
    } catch {
      return false;
    }
  }

  get nextTimerAt() {
    let first = Infinity;
    for (const at of this.timers.values()) first = Math.min(first, at);
    return first;
  }

  get hasEnded() {
    if (this.pending.length > 0) return local.now() > this.ranAt + 2 * CONNECT_FAILS_AFTER_MS;
    const dueAt = this.timers.size > 0 ? this.nextTimerAt : 0;
    return local.now() > Math.max(this.ranAt, dueAt) + ENDED_AFTER_MS;
  }

  /** Calls `open` when one of the six is free, and frees that again when its promise settles or `signal` fires. */
  whenFree(address, open, signal) {
    const port = portOf(address);
    return new Promise((resolve, reject) => {
      const onAbort = () => end(reject, signal.reason);
      const end = (settle, value) => {
        signal?.removeEventListener("abort", onAbort);
        this.#remove(entry);
        settle(value);
      };
      const begin = () => {
        entry.hasBegun = true;
        (async () => await open())().then(
          (value) => end(resolve, value),
          (error) => end(reject, error),
        );
      };
      const entry = { port, begin, hasBegun: false };
      const count = this.pending.push(entry);
      const toPort = this.pending.filter((one) => one.port === port).length;
      counts.mostByPort[port] = Math.max(counts.mostByPort[port] ?? 0, toPort);
      signal?.addEventListener("abort", onAbort);
      if (count <= MAX_PENDING) begin();
      else counts.queued++;
    });
  }

  #remove(entry) {
    this.pending = this.pending.filter((one) => one !== entry);
    const next = this.pending[MAX_PENDING - 1];
    if (next?.hasBegun === false) next.begin();
  }
}

/** The one that ran last is first. */
let contexts = [];
let turn;

function beginTurn(context, now) {
  contexts = [context, ...contexts.filter((other) => other !== context && !other.hasEnded)];
  context.ranAt = local.now();
  context.now = Math.max(context.now, now);
  const own = turn = { context };
  const countDown = (left) => {
    if (left > 0) void Promise.resolve(left - 1).then(countDown);
    else if (turn === own) turn = undefined;
  };
  countDown(TURN_MICROTASKS);
  return context;
}

/** The running context; `undefined` in global scope, where the local clock shows 0 too. */
function running() {
  if (turn) return turn.context;
  if (local.now() === 0) return undefined;
  const context = contexts.find((one) => one.isRunning) ?? new Context();
  return beginTurn(context, Math.min(local.now(), context.nextTimerAt));
}

Date.now = () => running()?.now ?? 0;
Object.defineProperty(performance, "now", { value: Date.now, writable: true, configurable: true });

globalThis.setTimeout = (wake, delayMs, ...args) => {
  const context = running();
  if (!context) return local.setTimeout(wake, delayMs, ...args);
  counts.timers++;
  const at = context.now + Math.max(0, Math.trunc(delayMs) || 0);
  const timer = local.setTimeout(() => {
    context.timers.delete(Number(timer));
    beginTurn(context, at);
    wake(...args);
  }, at - local.now());
  context.timers.set(Number(timer), at);
  return timer;
};

globalThis.clearTimeout = (timer) => {
  running()?.timers.delete(Number(timer));
  local.clearTimeout(timer);
};

/** Settles like `opened`, or rejects when a deployed Worker's connect gives up. A local one would go on for minutes. */
function withConnectTimeout(opened) {
  return new Promise((resolve, reject) => {
    const timer = local.setTimeout(() => {
      const message = "proxy request failed, cannot connect to the specified address";
      reject(Object.assign(new Error(message), { hasTimedOut: true }));
    }, CONNECT_FAILS_AFTER_MS);
    opened.then(resolve, reject).finally(() => local.clearTimeout(timer));
  });
}

globalThis.fetch = (input, init) => {
  const context = running();
  if (!context) return local.fetch(input, init);
  return context.whenFree(input, () => local.fetch(input, init), init?.signal);
};

/** A WebSocket takes one of the six until it has opened or closed. It is counted as queued, but not held back. */
globalThis.WebSocket = new Proxy(WebSocket, {
  construct(target, args, newTarget) {
    const socket = Reflect.construct(target, args, newTarget);
    const closing = new AbortController();
    const ended = new Promise((resolve) => {
      for (const event of ["open", "close", "error"]) socket.addEventListener(event, resolve);
      // Closing it cancels its connect (`api/web-socket.c++`).
      const close = socket.close.bind(socket);
      socket.close = (...reason) => {
        closing.abort();
        close(...reason);
      };
    });
    running()?.whenFree(args[0], () => ended, closing.signal).catch(() => {});
    return socket;
  },
});

/** `cloudflare:sockets`. A queued connect is made at once, since its streams have to exist, and is usable in its turn. */
const limitSockets = (sockets) => ({
  connect(address, options) {
    const context = running();
    const socket = sockets.connect(address, options);
    const opened = context.whenFree(address, () => withConnectTimeout(socket.opened));
    let isOpen = false;
    const closed = opened.then(() => {
      isOpen = true;
      return socket.closed;
    });
    closed.catch(() => {});
    return {
      opened,
      closed,
      readable: socket.readable,
      writable: socket.writable,
      startTls: (terms) => socket.startTls(terms),
      close: () => isOpen ? socket.close() : opened.then(() => socket.close(), () => {}),
    };
  },
});

/** `node:net`, whose sockets are those of `cloudflare:sockets` inside workerd. */
function limitNet({ Socket }) {
  const { connect } = Socket.prototype;
  Socket.prototype.connect = function (...args) {
    const open = async () => {
      const attempted = new Promise((resolve) => this.once("connectionAttempt", resolve));
      connect.apply(this, args);
      await attempted;
      await withConnectTimeout(this._handle.socket.opened).catch((error) => {
        if (!error.hasTimedOut) return;
        // `destroy` would wait for the local connect.
        this.emit("error", error);
        this.emit("close", true);
      });
    };
    running().whenFree(args.flat()[0], () => this.destroyed || open()).catch((error) =>
      this.destroy(error)
    );
    return this;
  };
}

const builtin = globalThis.process?.getBuiltinModule?.bind(process);
if (builtin) {
  let isNetLimited = false;
  process.getBuiltinModule = (name) => {
    if (name === "cloudflare:sockets") return limitSockets(nativeSockets);
    if (name === "node:net" && !isNetLimited) {
      limitNet(builtin(name));
      isNetLimited = true;
    }
    return builtin(name);
  };
}

/** For a driver that imports the module. */
counts.sockets = () => limitSockets(nativeSockets);
