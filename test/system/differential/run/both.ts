/**
 * Runs a program over `pg` and then over holdfast, each time on the same database in the same state.
 *
 * @module
 */

import { setTimeout as sleep } from "node:timers/promises";
import pg from "pg";
import { neon } from "../../../../adapters/connectors/neon/mod.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { schemaChanged } from "../../../../adapters/connectors/postgres/connection/statements/descriptions.ts";
import { Pool } from "../../../../adapters/integrations/pg/mod.ts";
import { createHoldfast, type Holdfast } from "../../../../mod.ts";
import type { Difference } from "../judge/compare.ts";
import { Ledger } from "../judge/ledger.ts";
import type { Program, Setting, Surface } from "../program.ts";
import { MAX_STEP_MS } from "./lock-waits.ts";
import { methodsSubject } from "./methods-subject.ts";
import { NeonSubject } from "./neon-subject.ts";
import { PoolSubject } from "./pool-subject.ts";
import { Run, type Scene } from "./run.ts";
import type { Servers } from "./servers.ts";
import type { Subject } from "./subject.ts";
import { Comparer, Recorder } from "./witness.ts";

export interface Verdict {
  /** Those that docs/reference/drop-ins.md does not allow. */
  readonly differences: readonly Difference[];
  readonly allowed: ReadonlySet<string>;
  /** How many reads holdfast sent to a second server. */
  readonly hedges: number;
  /** The step that did not end over `pg` itself, so that there was nothing to compare with. */
  readonly unfinished?: string;
}

/** How often a program is run at most if PgBouncer crashes under it, or only one of the drivers times out. */
const MAX_TRIES = 3;

/** How a call ends that reaches each limit. */
const TIMED_OUT = { lock_timeout: "55P03", statement_timeout: "57014", query_timeout: "timeout" };

/** Either server gets the first copy of a read, and the other one gets a second as early as possible. */
const HEDGING = {
  readPreference: "nearest",
  hedge: { afterMs: 1 },
  retryBudget: { minRetriesPerSecond: 10_000 },
} as const;

export async function runBoth(
  servers: Servers,
  surface: Surface,
  program: Program,
  patienceMs: number,
): Promise<Verdict> {
  for (let tries = 1;; tries++) {
    const verdict = runEachOnce(servers, surface, program, patienceMs);
    const hasTimedOut = await verdict.then(
      ({ differences }) => differences.some(isTimeout),
      () => false,
    );
    const hasCrashed = await servers.revivePooler();
    if (!(hasCrashed || hasTimedOut) || tries === MAX_TRIES) return await verdict;
  }
}

/** On a busy machine any statement can reach the program's limit. A rare hang still shows in the programs without one. */
function isTimeout(
  { aspect, expected, actual, point: { program: { limit } } }: Difference,
): boolean {
  if (aspect !== "end" || limit === undefined) return false;
  // holdfast refuses a call that it expects to miss its deadline.
  return [expected, actual].includes(TIMED_OUT[limit]) ||
    limit === "query_timeout" && actual === "EXHAUSTED";
}

async function runEachOnce(
  servers: Servers,
  surface: Surface,
  program: Program,
  patienceMs: number,
): Promise<Verdict> {
  const { operator, topology } = servers;
  // Behind PgBouncer `pg` loses a client's settings.
  const url = topology === "pooler" && program.onConnect ? servers.primaryUrl : servers.url;
  const scene = { setting: { surface, topology }, program, operator };

  await operator.reset(program.limit);
  const reference = servers.neon
    ? new NeonSubject(servers.neon, surface, program)
    : new PoolSubject({
      program,
      makePool: (options) => new pg.Pool({ ...options, connectionString: url }),
      resets: surface === "methods",
    });
  const record = new Recorder(servers, reference);
  const ledger = new Ledger();
  const [ownFault] = await play({ ...scene, subject: reference, witness: record, ledger });
  const { unfinished } = record;
  if (unfinished !== undefined) {
    return { differences: [], allowed: new Set(), hedges: 0, unfinished };
  }
  if (ownFault !== undefined) {
    throw new Error(`The test is wrong. Over pg, ${ownFault.point.path}: ${ownFault.actual}`);
  }

  await operator.reset(program.limit);
  const db = holdfastOn(servers);
  let hedges = 0;
  db.on("hedge", ({ phase }) => void (hedges += Number(phase === "sent")));
  const subject = subjectOf(db, scene.setting, program);
  const witness = new Comparer(record, servers, subject, patienceMs);
  const faults = await play({ ...scene, subject, witness, ledger: new Ledger(ledger) });
  return { differences: [...faults, ...witness.differences], allowed: witness.allowed, hedges };
}

/** Resolves to the writes that are not stored as the subject said. */
async function play(scene: Scene): Promise<(Difference & { readonly actual: string })[]> {
  const { subject, operator, witness, ledger } = scene;
  const run = new Run(scene);
  try {
    await run.play();
  } finally {
    // A pool with a client that never answers does not end. The run has reported that step.
    await Promise.race([subject.close(), sleep(MAX_STEP_MS, undefined, { ref: false })]);
    await operator.disconnect();
    await operator.unlock();
  }
  const tables = await operator.contents();
  witness.facts(run.point("the end"), tables);
  return ledger.check(tables["shop.entry"] ?? []).map(({ write, fault }) => ({
    point: run.point(write),
    aspect: "write",
    expected: "as reported",
    actual: fault,
  }));
}

function subjectOf(db: Holdfast, { surface, topology }: Setting, program: Program): Subject {
  // The process remembers statements of earlier programs, whose schema was made anew since.
  schemaChanged();
  if (surface === "methods") return methodsSubject(db, program, topology === "replica");
  return new PoolSubject({
    program,
    makePool: (options) => new Pool(db, options),
    resets: false,
    // Inside the session that the pool has otherwise, so that each reads what the other wrote.
    as: (tenant, work) =>
      db["~scoped"]().run(db["~sessionOfTools"], () => db.withSession(work, tenant)),
    onClose: () => db.close(),
  });
}

function holdfastOn({ topology, url, replicaUrl, neon: proxy }: Servers): Holdfast {
  if (replicaUrl === undefined) {
    const connector = proxy === undefined ? postgres(url) : neon(proxy);
    return createHoldfast({ endpoints: [{ id: "main", connector }], requireTenant: [] });
  }
  return createHoldfast({
    endpoints: [
      { id: "main", role: "primary", connector: postgres(url) },
      { id: "replica", role: "replica", connector: postgres(replicaUrl) },
    ],
    requireTenant: [],
    ...topology === "hedged" ? HEDGING : { readPreference: "secondaryPreferred" },
  });
}
