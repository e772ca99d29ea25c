/** A script for Node, Deno and Bun: `runtime-script.ts <job> <order>`. It fails if it does not exit by itself. */

import process from "node:process";
import { setTimeout } from "node:timers";
import type * as OfNeon from "../../../../adapters/integrations/compat/neon/mod.ts";
import type * as OfPostgres from "../../../../adapters/integrations/compat/postgres/mod.ts";
import {
  type NeonOrder,
  neonProgram,
  oneQuery,
  type PostgresOrder,
  postgresProgram,
} from "./runtime-programs.ts";

const [, , job, given = ""] = process.argv;
const { url, sqlUrl, options, ends, isReal, isOneQuery, isDrizzle }: PostgresOrder & NeonOrder =
  JSON.parse(
    given,
  );

/** This timer only fires if something else keeps the process alive. It is shorter than holdfast's timeouts. */
function expectExit(): void {
  setTimeout(() => {
    throw new Error("The script has not exited");
  }, 9_000).unref();
}

if (job === "neon") {
  const { neon, neonConfig }: typeof OfNeon = await import(
    isReal ? "@neondatabase/serverless" : "../../../../adapters/integrations/compat/neon/mod.ts"
  );
  neonConfig.fetchEndpoint = sqlUrl;
  const plain = isOneQuery ? oneQuery : neonProgram;
  const program = isDrizzle ? (await import("./runtime-drizzle.ts")).typesAroundDrizzle : plain;
  console.log(JSON.stringify(await program(neon(url, options))));
  expectExit();
} else {
  const { default: postgres }: typeof OfPostgres = await import(
    isReal ? "postgres" : "../../../../adapters/integrations/compat/postgres/mod.ts"
  );
  const sql = postgres(url, options);
  if (job === "listen") {
    await sql.listen("news", (payload) => {
      console.log(payload);
      if (payload === "end") void sql.end().then(expectExit);
    });
    console.log("listening");
  } else {
    console.log(JSON.stringify(await (isOneQuery ? oneQuery : postgresProgram)(sql)));
    if (ends) await sql.end();
    expectExit();
  }
}
