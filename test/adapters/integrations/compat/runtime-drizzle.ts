/** Drizzle 0.45 sets the parsers of Neon's package, which each runtime loads in its own way. */

import { drizzle } from "drizzle-orm/neon-http";
import type { NeonQueryFunction } from "../../../../adapters/integrations/compat/neon/mod.ts";

/** The type of a timestamp before and after Drizzle has taken the tag. */
export async function typesAroundDrizzle(sql: NeonQueryFunction<false, false>): Promise<string[]> {
  const read = async () => typeof (await sql.query("select now()"))[0]?.["now"];
  const before = await read();
  drizzle(sql);
  return [before, await read()];
}
