/** A Worker that copies a request's body in and a table out, and runs the scenario of streams and COPY. */

import { env } from "cloudflare:workers";
import { copyFrom, copyTo } from "../../../adapters/integrations/copy/mod.ts";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import { runScenario } from "../../src/streaming/server/transfer-scenario.ts";

const db = connect(String(env["URL"]));

export default {
  async fetch({ body }: Request): Promise<Response> {
    if (body === null) return Response.json(await runScenario(db));
    await copyFrom(db, "copy t from stdin", body);
    return new Response(copyTo(db, "copy (delete from t returning *) to stdout"));
  },
};
