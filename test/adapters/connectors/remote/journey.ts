/** What a place without TCP does with another holdfast. Knows no test framework and no runtime. */

import { remote, type RemoteOptions } from "../../../../adapters/connectors/remote/mod.ts";
import type { Holdfast, HoldfastOptions, Session } from "../../../../mod.ts";
import { connectorContract } from "../../contract/connector/mod.ts";

/** Where to go. */
export interface JourneyTask {
  readonly far: RemoteOptions;
  /** Where nobody listens. */
  readonly nowhere: RemoteOptions;
  readonly name: string;
}

export const EXPECTED: Readonly<Record<string, unknown>> = {
  broken: {},
  rows: [{ i: 1, j: { a: [1] }, b: [0, 255], big: "9007199254740993" }],
  batch: [1, 1, 0],
  written: 2,
  refused: "QUERY 23505 no",
  unreached: "no",
};

/** The holdfast's options. */
export function optionsOf(far: RemoteOptions): HoldfastOptions {
  return { endpoints: [{ id: "home", role: "primary", connector: remote(far) }], alerts: false };
}

/** Goes. `open` makes a holdfast as the place wants it made. */
export async function journey(
  { far, nowhere, name }: JourneyTask,
  open: (options: HoldfastOptions) => Holdfast | Session,
): Promise<unknown> {
  const broken: Record<string, string> = {};
  const ground = { connector: remote(far), refused: remote(nowhere) };
  for (const { name: title, impossible, run } of connectorContract()) {
    if (impossible?.(ground.connector) !== undefined) continue;
    await run(ground).catch((error: unknown) => void (broken[title] = String(error)));
  }
  const db = open(optionsOf(far));
  const { rows } = await db.query(
    "select $1::int as i, $2::jsonb as j, $3::bytea as b, $4::int8 as big",
    [1, { a: [1] }, new Uint8Array([0, 255]), 9_007_199_254_740_993n],
  );
  const insert = { text: "insert into journey values ($1, $2)" };
  const batch = await db.batch([
    { ...insert, params: [name, 1] },
    { ...insert, params: [name, 2] },
    { text: "select 1" },
  ]);
  const refused = await failed(db.query(insert.text, [name, 1]));
  const [row] = (await db.query("select count(*) as n from journey where s = $1", [name])).rows;
  const unreached = await failed(open(optionsOf(nowhere)).query("select 1"));
  return {
    broken,
    rows: rows.map((one) => ({ ...one, b: Array.from(one["b"] as Uint8Array) })),
    batch: batch.map(({ rowsAffected }) => rowsAffected),
    written: Number(row?.["n"]),
    refused: `${refused.code} ${refused.sqlState} ${refused.executed}`,
    unreached: unreached.executed === "yes" ? "yes" : "no",
  };
}

interface Refused {
  readonly code?: string;
  readonly sqlState?: string;
  readonly executed?: string;
}

function failed(promise: Promise<unknown>): Promise<Refused> {
  return promise.then(() => ({ executed: "yes" }), (error: unknown) => error as Refused);
}
