/** What calls cost while the primary is out, and what a replica's pause costs the writes. */

import type { ClientOptions } from "../../../../adapters/connectors/postgres/connect.ts";
import { connectFailure } from "../../../../adapters/connectors/scripted/condition.ts";
import type { ScriptedConnector } from "../../../../adapters/connectors/scripted/mod.ts";
import type { Holdfast } from "../../../../mod.ts";
import { Deployment, REPORT } from "./deployment.ts";
import type { StoreName } from "./stores.ts";
import { Invocation, World } from "./world.ts";

const WRITE = "insert into t values (1)";
const WARM_UP_MS = 20_000;

const refusingLogins = (message: string, code = "XX000") => (server: ScriptedConnector): void => {
  const report = { severity: "FATAL" };
  server.loginRefusal = connectFailure(code, { origin: "server", message, report });
  server.condition = "refusingLogins";
  server.cut();
};

type Fault = "stopped" | "frozen" | "full" | "quota" | "blocked";

const FAULTS: Readonly<Record<Fault, (server: ScriptedConnector) => void>> = {
  stopped: (server) => server.die(),
  frozen: (server) => server.condition = "silent",
  full: refusingLogins("sorry, too many clients already", "53300"),
  quota: refusingLogins("Your account or project has exceeded the compute time quota."),
  blocked: refusingLogins(
    "(ECIRCUITBREAKER) too many authentication failures, new connections are temporarily blocked",
  ),
};

export interface Fleet {
  readonly store: StoreName;
  /** `warm`: one process or isolate makes all calls. `new`: each call has a client of its own. */
  readonly clients: "warm" | "new";
  readonly replicas?: number;
  /** The statement of each call. @default a write */
  readonly text?: string;
  readonly options?: ClientOptions;
}

export interface Outage extends Fleet {
  readonly fault: Fault;
  readonly lastsMs: number;
  readonly everyMs: number;
  /** The time from the outage's end to the restart. @default 90 s */
  readonly upForMs?: number;
}

export interface Call {
  /** When it began, from the start of its phase. */
  readonly at: number;
  readonly tookMs: number;
  readonly error: (Error & { readonly code?: string }) | undefined;
  /** Of its request or process, while the call ran. */
  readonly logins: number;
  readonly storeRequests: number;
}

/** The calls during the outage, those after it, and those during a later restart of 12 s. */
export async function playOutage(
  plan: Outage,
  seed: number,
): Promise<Record<"during" | "after" | "restart", Call[]>> {
  const { fault, lastsMs, everyMs, upForMs = 90_000 } = plan;
  using application = new Application(plan, seed);
  const { primary } = application.deployment;
  await application.call(WARM_UP_MS, 2_000);
  FAULTS[fault](primary);
  const during = await application.call(lastsMs, everyMs);
  primary.revive();
  const after = await application.call(upForMs, Math.min(upForMs, 3_000));
  primary.die();
  const restart = await application.call(12_000, 3_000);
  primary.revive();
  await application.pass(40_000);
  return { during, after, restart };
}

export interface Job extends Fleet {
  readonly everyMs: number;
  /** What happens before the runs that count: one call gives up after 2 s, or calls fail in an outage of ten minutes. */
  readonly before: "a call gives up" | "a long outage";
}

/** Four runs of a job whose database sleeps when it is idle. */
export async function playJob(plan: Job, seed: number): Promise<Call[]> {
  using application = new Application(plan, seed);
  const { primary } = application.deployment;
  await application.call(WARM_UP_MS, 2_000);
  if (plan.before === "a long outage") {
    primary.die();
    await application.call(600_000, 5_000);
  }
  sleepWhenIdle(application);
  if (plan.before === "a call gives up") {
    await application.pass(plan.everyMs);
    application.run((db) => db.query(WRITE, [], { timeoutMs: 2_000 }).catch(() => {}));
  }
  await application.pass(plan.everyMs);
  return await application.call(4 * plan.everyMs, plan.everyMs);
}

/** The primary sleeps after five minutes without a statement. A connect wakes it, and its host closes connections for 3 s. */
function sleepWhenIdle({ world: { agenda, usage }, deployment: { primary } }: Application): void {
  const connect = primary.connect.bind(primary);
  let isWaking = false;
  const watch = (statements: number): void =>
    void agenda.after(300_000, () => {
      if (usage.statements !== statements) return watch(usage.statements);
      primary.die();
      primary.condition = "hangingUp";
    });
  primary.connect = (options) => {
    if (primary.condition !== "up" && !isWaking) {
      isWaking = true;
      agenda.after(3_000, () => {
        isWaking = false;
        primary.revive();
        watch(usage.statements);
      });
    }
    return connect(options);
  };
  if (primary.condition === "up") watch(usage.statements);
}

/** A job has queued 600 reads of 250 ms for the replica, which pauses. One client also writes five times a second. */
export async function playReplicaPause(
  plan: Pick<Fleet, "store"> & { readonly pauseMs: number },
  seed: number,
): Promise<{ readonly servedBy: Record<string, number>; readonly writes: Call[] }> {
  using application = new Application({ ...plan, clients: "warm", replicas: 1 }, seed, "processes");
  const { world, deployment } = application;
  const servedBy: Record<string, number> = {};
  const read = (text: string) => (db: Holdfast) =>
    db.query(text).then((result) => result.servedBy, (error) => error.code);
  world.every(50, 0, 1_500, () => application.run(read("select 1")));
  await application.pass(1_500);
  for (let count = 0; count < 600; count++) {
    application.run(async (db) => {
      const server = await read(REPORT)(db);
      servedBy[server] = (servedBy[server] ?? 0) + 1;
    });
  }
  const before = await application.call(1_000, 200);
  deployment.pausedUntil = world.agenda.now + plan.pauseMs;
  const later = await application.call(16_000, 200);
  await application.pass(60_000);
  return { servedBy, writes: [...before, ...later] };
}

/** The clients of a deployment, on the platform that its store belongs to. */
class Application implements Disposable {
  readonly world: World;
  readonly deployment: Deployment;
  readonly #isProcess: boolean;
  readonly #isWarm: boolean;
  readonly #text: string;
  readonly #process = new Invocation(0);
  #client: Holdfast | undefined;

  constructor(fleet: Fleet, seed: number, platform = platformOf(fleet.store)) {
    const { store, replicas = 0, options = {} } = fleet;
    this.world = new World(seed, platform);
    this.deployment = new Deployment(this.world, { store, replicas, hyperdrive: false, options });
    this.#isProcess = platform === "processes";
    this.#text = fleet.text ?? WRITE;
    this.#isWarm = fleet.clients === "warm";
  }

  run(handler: (db: Holdfast) => Promise<unknown>): void {
    const { world, deployment } = this;
    const warm = (): Promise<unknown> => handler(this.#client ??= deployment.client());
    if (this.#isWarm && this.#isProcess) return void world.within(this.#process, warm);
    world.invoke(
      0,
      this.#isWarm ? warm : async () => {
        const db = deployment.client();
        await handler(db);
        if (this.#isProcess) await db.close();
      },
    );
  }

  /** Begins a call at every interval. One that outlasts the span is added to the result when it ends. */
  async call(spanMs: number, everyMs: number): Promise<Call[]> {
    const { world, world: { agenda } } = this;
    const from = agenda.now;
    const calls: Call[] = [];
    world.every(everyMs, from + 1, from + spanMs, () =>
      this.run(async (db) => {
        const [began, invocation] = [agenda.now, world.current];
        const { logins, storeRequests } = invocation;
        const error = await db.query(this.#text).then(() => undefined, (thrown) => thrown);
        calls.push({
          at: began - from,
          tookMs: agenda.now - began,
          error,
          logins: invocation.logins - logins,
          storeRequests: invocation.storeRequests - storeRequests,
        });
      }));
    await this.pass(spanMs);
    return calls;
  }

  pass(ms: number): Promise<void> {
    return this.world.runUntil(this.world.agenda.now + ms);
  }

  [Symbol.dispose](): void {
    this.world[Symbol.dispose]();
  }
}

function platformOf(store: StoreName): "workers" | "processes" {
  return store === "redis" || store === "deno-kv" || store === "none" ? "processes" : "workers";
}
