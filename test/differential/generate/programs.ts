/**
 * The generator of programs.
 *
 * @module
 */

import fc from "fast-check";
import type {
  Characteristics,
  Obstacle,
  Program,
  Query,
  Savepoints,
  Setting,
  Statement,
  Step,
  Work,
} from "../program.ts";
import { DATA_TOPICS } from "./data-topics.ts";
import { SESSION_TOPICS } from "./session-topics.ts";
import { type Statements, statementsOf } from "./statements.ts";

const STEPS = 16;
/** How many statements a program uses again and again, in different sessions and states. */
const RECURRING = 3;

/** Something that is complete once the program's recurring statements are known. */
type Open<T> = (recurring: readonly Statement[]) => T;

/** Programs about the few topics that the seed selects. All have the same number of steps. */
export function programs(seed: number, setting: Setting): fc.Arbitrary<Program> {
  const [[topics, hasFaults] = [[], false]] = fc.sample(
    fc.tuple(
      fc.subarray([...SESSION_TOPICS, ...DATA_TOPICS], { minLength: 1, maxLength: 3 }),
      fc.constantFrom(true, false, false),
    ),
    { seed, numRuns: 1, unbiased: true },
  );
  const statements = statementsOf(topics, setting);
  const hasSessions = setting.surface === "pool" && setting.topology !== "pooler";
  return fc.record({
    recurring: fc.array(statements.any, { minLength: RECURRING, maxLength: RECURRING }),
    steps: fc.array(stepsOf(statements, setting, hasFaults), {
      minLength: STEPS,
      maxLength: STEPS,
    }),
    limit: rarely(hasFaults, 4, "lock_timeout", "statement_timeout", "query_timeout"),
    onConnect: rarely(hasSessions, 8, "set search_path = north", "select shop.enter('south')"),
    hearsNotices: rarely(true, 4, true),
  }).map(({ recurring, steps, hearsNotices = false, limit, onConnect }) => ({
    limit,
    onConnect,
    hearsNotices,
    steps: steps.map((step) => step(recurring)),
  }));
}

/** One of the values in one of `every` cases. */
function rarely<const T>(
  isPossible: boolean,
  every: number,
  ...values: T[]
): fc.Arbitrary<T | undefined> {
  if (!isPossible) return fc.constant(undefined);
  return weighted<T | undefined>([every - 1, fc.constant(undefined)], [
    1,
    fc.constantFrom(...values),
  ]);
}

/** Shrinks towards the first. */
function weighted<T>(...choices: readonly [number, fc.Arbitrary<T>][]): fc.Arbitrary<T> {
  return fc.oneof(
    { withCrossShrink: true },
    ...choices.map(([weight, arbitrary]) => ({ weight, arbitrary })),
  );
}

function listOf<T>(item: fc.Arbitrary<Open<T>>, min: number, max: number): fc.Arbitrary<Open<T[]>> {
  return fc.array(item, { minLength: min, maxLength: max }).map((items) => (recurring) =>
    items.map((each) => each(recurring))
  );
}

function obstacles({ topology }: Setting): Obstacle[] {
  // A read on a replica does not wait for a lock on the primary.
  const mode = topology === "replica" ? "exclusive" : "access exclusive";
  const locks = [
    `lock table shop.entry, shop.item in ${mode} mode`,
    `lock table shop.entry in ${mode} mode`,
    "select from shop.item for update",
  ];
  const actions = ["cancel", "terminate", "unlock", "destroy"] as const;
  return locks.flatMap((lock) => actions.map((action) => ({ lock, action })));
}

function stepsOf(
  statements: Statements,
  setting: Setting,
  hasFaults: boolean,
): fc.Arbitrary<Open<Step>> {
  const statement = fc.oneof(
    statements.any.map((fresh): Open<Statement> => () => fresh),
    fc.nat(RECURRING - 1).map((i): Open<Statement> => (recurring) => recurring[i] as Statement),
  );
  const times = fc.constantFrom(1, 1, 1, 1, 2, 3, 7, 18);
  const obstacle = rarely(hasFaults, 3, ...obstacles(setting));
  const query = fc.tuple(statement, times, obstacle).map(
    ([open, times, obstacle]): Open<Query> => (recurring) => ({
      kind: "query",
      statement: open(recurring),
      times,
      obstacle,
    }),
  );
  const client = fc.constantFrom(0, 0, 0, 1, 1, 2);
  const options = fc.constantFrom<Characteristics[]>({}, {}, {}, { readOnly: true }, {
    isolation: "serializable",
  });
  const closed = (step: fc.Arbitrary<Step>): fc.Arbitrary<Open<Step>> => step.map((s) => () => s);
  const kind = <const K>(name: K): fc.Arbitrary<K> => fc.constant(name);
  return weighted<Open<Step>>(
    [10, query.map((open) => (r) => ({ ...open(r), client: undefined }))],
    [14, fc.tuple(query, client).map(([open, client]) => (r) => ({ ...open(r), client }))],
    [
      5,
      fc.tuple(
        client,
        fc.constantFrom("awaits", "awaits", "destroys", "sends"),
        listOf(statement, 1, 2),
      )
        .map(([client, how, open]) => (r) => ({
          kind: "release",
          client,
          destroys: how === "destroys",
          unawaited: how === "sends" ? open(r) : [],
        })),
    ],
    [
      5,
      fc.tuple(works(query, 2), options).map(([open, options]) => (r) => ({
        kind: "transaction",
        work: open(r),
        options,
      })),
    ],
    [
      setting.surface === "methods" ? 3 : 0,
      fc.tuple(listOf(statement, 1, 3), times, options, obstacle).map(
        ([open, times, options, obstacle]) => (r) => ({
          kind: "batch",
          statements: open(r),
          times,
          options,
          obstacle,
        }),
      ),
    ],
    [3, closed(fc.record({ kind: kind("outside"), statement: statements.outside }))],
    [
      1,
      closed(fc.record({
        kind: kind("burst"),
        statement: statements.concurrent,
        size: fc.integer({ min: 2, max: 24 }),
        slow: fc.array(fc.nat(5), { maxLength: 2 }),
      })),
    ],
    // A pooler makes up the process id that it tells a client.
    [setting.topology === "pooler" ? 0 : 1, closed(fc.record({ kind: kind("process"), client }))],
    [hasFaults ? 1 : 0, closed(fc.record({ kind: kind("disconnect") }))],
  );
}

function works(query: fc.Arbitrary<Open<Query>>, depth: number): fc.Arbitrary<Open<Work>> {
  const step = depth === 0 ? query : weighted<Open<Query | Savepoints>>([3, query], [
    1,
    listOf(works(query, depth - 1), 1, 3).map((open) => (r) => ({
      kind: "savepoints",
      works: open(r),
    })),
  ]);
  const seldom = fc.constantFrom(false, false, false, true);
  return fc.tuple(listOf<Query | Savepoints>(step, 1, depth + 2), seldom, seldom).map(
    ([open, catches, throws]) => (r) => ({ steps: open(r), catches, throws }),
  );
}
