/** Errors thrown behind RPC: `/<way>/<failure>` tells what the caller sees of one. */

import { DurableObject, env, WorkerEntrypoint } from "cloudflare:workers";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";
import {
  ConflictError,
  type Holdfast,
  type HoldfastError,
  isHoldfastError,
  type Session,
} from "../../../mod.ts";

const db: Holdfast = connect(String(env["URL"]));

const FAILURES: Record<string, (session: Session) => Promise<unknown>> = {
  duplicate: (session) => session.batch(["select 1", "insert into note values (1)"]),
  lost: (session) => session.execute("select pg_terminate_backend(pg_backend_pid())"),
  aborted: (session) => session.query("select 1", [], { signal: AbortSignal.abort() }),
  unclonable: (session) => session.query("select 1", [], { signal: AbortSignal.abort(() => {}) }),
  option: (session) => session.query("select 1", [], { timeoutMs: -1 }),
  conflict: () => Promise.reject(new ConflictError("of the object's own statement", "40001")),
  alike: () => {
    const fields = { name: "QueryError", code: "QUERY", executed: "no", attempts: 1 };
    return Promise.reject(Object.assign(new Error("of another library"), fields));
  },
};

interface Failing {
  fail(how: string): Promise<void>;
}

async function fail(how: string, ctx: Pick<ExecutionContext, "waitUntil">): Promise<void> {
  await FAILURES[how]?.(db.session({ ctx }));
}

const object = (): Failing => (env["Room"] as DurableObjectNamespace<Failing>).getByName("a");

export class Room extends DurableObject {
  fail(how: string): Promise<void> {
    return fail(how, this.ctx);
  }
}

export class Service extends WorkerEntrypoint {
  fail(how: string): Promise<void> {
    return fail(how, this.ctx);
  }

  async relay(how: string): Promise<void> {
    await object().fail(how);
  }
}

export default {
  async fetch(request: Request, _: unknown, ctx: ExecutionContext): Promise<Response> {
    const [, way = "", how = ""] = new URL(request.url).pathname.split("/");
    const service = env["Service"] as Service;
    let runs = 0;
    const ways: Record<string, () => Promise<void>> = {
      here: () => fail(how, ctx),
      object: () => object().fail(how),
      service: () => service.fail(how),
      both: () => service.relay(how),
      transaction: () =>
        db.session({ ctx }).transaction(async (tx) => {
          runs++;
          await tx.query("select 1");
          await object().fail(how);
        }),
    };
    const error = await ways[way]?.().catch((thrown: unknown) => thrown) as HoldfastError;
    const { message, retryLater } = error;
    const fields = Object.assign({ message, retryLater }, error);
    return Response.json({ isKnown: isHoldfastError(error), fields, runs });
  },
};
