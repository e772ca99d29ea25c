/**
 * A Worker that writes as a user would, over a primary that its coordinator replaces: `/write`, `/known`, `/events`,
 * `/forget`.
 */

import { DurableObject } from "cloudflare:workers";
import {
  type CoordinatorClass,
  durableObject,
  type OnCloudflare,
  onCloudflare,
} from "../../../adapters/integrations/cloudflare/mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import type { HoldfastEvent, Session } from "../../../mod.ts";
import type { Answer, FailoverShape, Order } from "./failover-orders.ts";

/** What the test's coordinator does beside its work. */
interface Forgetful {
  forget(): Promise<void>;
}

interface Env {
  readonly Coordinator: DurableObjectNamespace<Forgetful>;
  readonly SHAPE: FailoverShape;
}

const INSERT = "insert into written (id) values ($1)";
const UPSERT = "insert into keyed (id) values ($1) on conflict (id) do nothing";
const MAX_EVENTS = 1_000;

/** Of all that run in this isolate: in the first one that is the object too. */
const events: HoldfastEvent[] = [];

const holdfast: OnCloudflare<Env> = onCloudflare(({ SHAPE, Coordinator }) => ({
  endpoints: SHAPE.servers.map(({ id, url, role }) => ({ id, role, connector: postgres(url) })),
  recovery: { failover: "automatic", synchronous: 1 },
  alerts: false,
  observer: (event) => {
    events.push(event);
    if (events.length > MAX_EVENTS) events.shift();
  },
  store: durableObject(Coordinator as DurableObjectNamespace<never>),
}));

const Coordinates: CoordinatorClass<Env, DurableObject> = holdfast.coordinator(DurableObject);

export class Coordinator extends Coordinates {
  readonly #ctx: DurableObjectState;

  constructor(ctx: DurableObjectState, env: Env) {
    super(ctx as never, env);
    this.#ctx = ctx;
  }

  /** As a deploy, or a machine that goes away. */
  forget(): Promise<void> {
    this.#ctx.abort("told to");
    return Promise.resolve();
  }
}

async function write(session: Session, { id, way, timeoutMs }: Order): Promise<void> {
  const once = { timeoutMs, exactlyOnce: true };
  switch (way) {
    case "token":
      await session.query(INSERT, [id], once);
      return;
    case "idempotent":
      await session.query(UPSERT, [id], { timeoutMs, idempotent: true });
      return;
    case "transaction":
      return await session.transaction(async (tx) => {
        await tx.query(INSERT, [id]);
        await tx.query(UPSERT, [id]);
      }, { ...once, attempts: 10 });
    default:
      return way satisfies never;
  }
}

async function answer(request: Request, env: Env, ctx: ExecutionContext): Promise<unknown> {
  switch (new URL(request.url).pathname) {
    case "/write":
      return await write(holdfast(env).session({ ctx }), await request.json() as Order);
    case "/known":
      return (await durableObject(env.Coordinator as DurableObjectNamespace<never>).snapshot())
        .endpoints.filter(({ role }) => role !== undefined).length;
    case "/events":
      return events;
    case "/forget":
      return await env.Coordinator.getByName("holdfast").forget().catch(() => "gone");
    default:
      throw new Error("No such path");
  }
}

export default {
  async fetch(request: Request, env: Env, ctx: ExecutionContext): Promise<Response> {
    const told: Answer<unknown> = await answer(request, env, ctx).then(
      (done) => ({ done: done ?? null }),
      (error: unknown) => ({ error: String(error) }),
    );
    return Response.json(told);
  },
};
