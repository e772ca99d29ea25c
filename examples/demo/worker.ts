/**
 * The Worker of the demo's second act. It reads once, and reports where and how long.
 *
 * @module
 */

import { DurableObject, env } from "cloudflare:workers";
import {
  coordinator,
  type CoordinatorClass,
  type CoordinatorNamespace,
  durableObject,
} from "../../adapters/integrations/cloudflare/mod.ts";
import { connect } from "../../adapters/connectors/postgres/mod.ts";

const { URLS, Coordinator: namespace } = env as {
  URLS: string[];
  Coordinator?: CoordinatorNamespace;
};

const db = connect(URLS, {
  readPreference: "secondaryPreferred",
  ...namespace && { store: durableObject(namespace) },
});

export const Coordinator: CoordinatorClass<object, DurableObject> | typeof DurableObject = namespace
  ? coordinator(db, DurableObject)
  : DurableObject;

export default {
  async fetch(): Promise<Response> {
    const began = Date.now();
    const outcome = await db.query("select inet_server_port() as port").then(
      ({ rows }) => rows[0],
      (error: unknown) => ({ error: String(error) }),
    );
    return Response.json({ ...outcome, ms: Date.now() - began });
  },
};
