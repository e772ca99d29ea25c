/** Runs a program with `neon(url)` in every request, or with a tag at module level. */

import * as real from "@neondatabase/serverless";
import { env } from "cloudflare:workers";
import * as compat from "../../../../adapters/integrations/compat/neon/mod.ts";
import { typesAroundDrizzle } from "./runtime-drizzle.ts";
import { type NeonOrder, neonProgram, oneQuery } from "./runtime-programs.ts";

const atModuleLevel = compat.neon(String(env["URL"]));

export default {
  async fetch(request: Request): Promise<Response> {
    const { url, sqlUrl, options, isReal, isOneQuery, isDrizzle }: NeonOrder = await request.json();
    const { neon, neonConfig } = isReal ? real as unknown as typeof compat : compat;
    neonConfig.fetchEndpoint = sqlUrl;
    const sql = new URL(request.url).pathname === "/module" ? atModuleLevel : neon(url, options);
    if (isDrizzle) return Response.json(await typesAroundDrizzle(sql));
    return Response.json(await (isOneQuery ? oneQuery : neonProgram)(sql).catch(String));
  },
};
