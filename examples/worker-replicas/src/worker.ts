import { DurableObject, env } from "cloudflare:workers";
import { sessionPerRequest } from "holdfast";
import { coordinator, durableObject } from "holdfast/cloudflare";
import { connect } from "holdfast/postgres";

const db = connect([env.DATABASE_URL, env.REPLICA_URL].filter(Boolean), {
  readPreference: "secondaryPreferred",
  store: durableObject(env.HOLDFAST),
});
export class HoldfastCoordinator extends coordinator(db, DurableObject) {}

async function fetch(request: Request) {
  if (request.method === "POST") await db.query("insert into visits default values");
  return Response.json((await db.query("select count(*) from visits")).rows);
}
export default sessionPerRequest(db, { fetch });
