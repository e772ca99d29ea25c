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

/** The isolate's counts: timers that were set, and connects or fetches that had to wait for one of the six. */
const counts = globalThis.deployed = { timers: 0, queued: 0 };

/** A request or a Durable Object. */
class Context {
  /** Throws when another context reads it. */
  #mark = new WebSocketPair()[0];
  now = 0;
  ranAt = 0;
  /** The scheduled time of each timer, by its id. */
  timers = new Map();
  pending = 0;
  queue = [];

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
    if (this.pending > 0) return local.now() > this.ranAt + 2 * CONNECT_FAILS_AFTER_MS;
    const dueAt = this.timers.size > 0 ? this.nextTimerAt : 0;
    return local.now() > Math.max(this.ranAt, dueAt) + ENDED_AFTER_MS;
  }

  /** Calls `open` when one of the six is free, and frees that again when its promise settles. */
  async whenFree(open) {
    if (this.pending < MAX_PENDING) this.pending++;
    else {
      counts.queued++;
      await new Promise((resolve) => this.queue.push(resolve));
    }
    try {
      return await open();
    } finally {
      if (this.queue.length > 0) this.queue.shift()();
      else this.pending--;
    }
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
  const response = context.whenFree(() => local.fetch(input, init));
  const signal = init?.signal;
  if (!signal) return response;
  // An aborted fetch does not wait for its turn.
  return new Promise((resolve, reject) => {
    const onAbort = () => reject(signal.reason);
    signal.addEventListener("abort", onAbort);
    response.then(resolve, reject).finally(() => signal.removeEventListener("abort", onAbort));
  });
};

/** `cloudflare:sockets`. A queued connect is made at once, since its streams have to exist, and is usable in its turn. */
const limitSockets = (sockets) => ({
  connect(address, options) {
    const context = running();
    const socket = sockets.connect(address, options);
    const opened = context.whenFree(() => withConnectTimeout(socket.opened));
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
    running().whenFree(() => this.destroyed || open()).catch((error) => this.destroy(error));
    return this;
  };
}

const builtin = globalThis.process?.getBuiltinModule?.bind(process);
if (builtin) {
  let isNetLimited = false;
  process.getBuiltinModule = (name) => {
    if (name === "cloudflare:sockets") return limitSockets(builtin(name));
    if (name === "node:net" && !isNetLimited) {
      limitNet(builtin(name));
      isNetLimited = true;
    }
    return builtin(name);
  };
}

/** For a driver that imports the module. */
counts.importSockets = async () => limitSockets(await import("cloudflare:sockets"));
