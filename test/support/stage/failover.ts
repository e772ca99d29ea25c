/**
 * A stage whose servers can do what a failover asks of them: a model of streaming replication in virtual time.
 */

import type {
  ScriptedConnection,
  ScriptedConnector,
} from "../../../adapters/connectors/scripted/mod.ts";
import { FENCED, type ServerView } from "../../../src/model/server-view.ts";
import type { Connection, ConnectOptions, Replication } from "../../../src/ports/connector.ts";
import { server, type Stage, type StageOptions } from "./mod.ts";
import { watched } from "./watch.ts";

/** A server's part in replication, beside what its connector does. */
export class Server {
  readonly connector: ScriptedConnector;
  readonly name: string;
  readonly at: string;
  upstream = "";
  timeline = 1;
  synchronous = 0;
  names: readonly string[] = [];
  refusesWrites = false;
  writers = 0;
  /** How often it is to be told whom to follow before it heeds it. */
  deafFor = 0;
  /** What it refuses to be asked; `undefined`: nothing. */
  refusal: Error | undefined;
  /** Why it lets nobody cut it off; `undefined`: it does. */
  refuseFence: Error | undefined;
  /** Everything it was asked to do, in order. */
  readonly asked: string[] = [];
  readonly #all: readonly Server[];
  #holder: Connection | undefined;
  #sleeps = false;

  constructor(name: string, connector: ScriptedConnector, all: readonly Server[]) {
    this.name = name;
    this.at = `${name}:5432`;
    this.connector = connector;
    this.#all = all;
    connector.position = 100n;
    // A client made anew is the same server's.
    Object.assign(connector, { followAt: this.at, renew: () => connector });
    connector.report = () => {
      const { role } = connector;
      return role === "primary"
        ? { role, generation: this.timeline, system: "1" }
        : { role, timeline: this.timeline, receiving: this.receives, system: "1" };
    };
    const connect = connector.connect.bind(connector);
    connector.connect = async (options?: ConnectOptions): Promise<ScriptedConnection> => {
      const connection = await connect(options);
      return Object.assign(connection, {
        replication: this.#serve(connection),
        rehearse: () => Promise.resolve({ writable: !this.refusesWrites }),
      });
    };
  }

  /** Somebody else takes its lock. */
  lockFor(holder: Connection): void {
    this.#holder = holder;
  }

  get receives(): boolean {
    const from = this.#all.find(({ at }) => at === this.upstream)?.connector.condition;
    return this.connector.role === "replica" && (from === "up" || from === "silent") &&
      !this.#sleeps;
  }

  #view(): ServerView {
    const { role, position = 0n } = this.connector;
    const followers = this.#all.filter((one) => one.upstream === this.at && one.receives);
    return {
      role,
      system: "1",
      timeline: this.timeline,
      position,
      replayed: position,
      receiving: this.receives,
      upstream: role === "primary" ? "" : this.upstream,
      name: this.name,
      standbys: followers.map(({ name }) => name),
      synchronous: this.synchronous,
      synchronousNames: this.names,
      refusesWrites: this.refusesWrites,
      writers: this.writers,
    };
  }

  #serve(connection: Connection): Replication {
    // A look takes the time, and fails, as everything else does on this line.
    const ask = async <T>(what: string | undefined, work: () => T): Promise<T> => {
      await connection.inspect();
      if (this.refusal !== undefined) throw this.refusal;
      if (what !== undefined) this.asked.push(what);
      return work();
    };
    return {
      view: () => ask(undefined, () => this.#view()),
      lock: () =>
        ask("lock", () => {
          if (this.#holder?.usable !== true) this.#holder = connection;
          return this.#holder === connection;
        }),
      unlock: () =>
        ask("unlock", () => {
          if (this.#holder === connection) this.#holder = undefined;
        }),
      fence: () =>
        ask("fence", () => {
          if (this.refuseFence !== undefined) throw this.refuseFence;
          this.upstream = FENCED;
        }),
      follow: (upstream) =>
        ask(`follow ${upstream}`, () => {
          this.upstream = upstream;
          this.#sleeps = this.deafFor-- > 0;
          // It takes what its upstream has, the timeline as well.
          const leader = this.#all.find(({ at }) => at === upstream);
          if (leader?.connector.role === "primary") this.timeline = leader.timeline;
        }),
      promote: () =>
        ask("promote", () => {
          this.connector.role = "primary";
          this.connector.generation = ++this.timeline;
          for (const one of this.#all) if (one.upstream === this.at) one.timeline = this.timeline;
        }),
      synchronise: (count, names) =>
        ask(`synchronise ${count} ${names.join(",")}`, () => {
          this.synchronous = count;
          this.names = names;
        }),
      refuseWrites: (refuses) =>
        ask(`refuseWrites ${refuses}`, () => void (this.refusesWrites = refuses)),
    };
  }
}

/** What such a test plays with. */
export interface FailoverStage extends Stage {
  readonly servers: { readonly a: Server; readonly b: Server; readonly c: Server };
  /** All that was done in failovers, in words. */
  steps(): string[];
  /** A fourth server, from now on. */
  join(name: string): Promise<Server>;
}

/** Three such servers, commits that wait for one of two, and a holdfast that replaces their primary. */
export async function failoverStage(
  options: StageOptions = {},
  prepare: (a: Server, b: Server, c: Server, clock: Stage["clock"]) => void = () => {},
): Promise<FailoverStage> {
  const all: Server[] = [];
  const s = await watched({
    recovery: { failover: "automatic", synchronous: 1 },
    ...options,
  }, (made) => {
    for (const name of ["a", "b", "c"] as const) all.push(new Server(name, made[name], all));
    for (const server of all.slice(1)) server.upstream = "a:5432";
    prepare(...all as [Server, Server, Server], made.clock);
  });
  const [a, b, c] = all;
  if (a === undefined || b === undefined || c === undefined) throw new Error("There are three");
  await s.clock.advance(1_500);
  const steps = (): string[] => {
    return s.events.flatMap((event) => {
      return event.type === "failover" && event.step !== undefined ? [event.step] : [];
    });
  };
  const join = async (name: string): Promise<Server> => {
    const one = new Server(name, server(s.clock, "replica"), all);
    all.push(one);
    one.upstream = "a:5432";
    s.db.addEndpoint({ id: name, role: "replica", connector: one.connector });
    await s.clock.advance(3_000);
    return one;
  };
  return { ...s, servers: { a, b, c }, steps, join };
}
