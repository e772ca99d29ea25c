/** The application as a Worker over Hyperdrive's bindings. */

import { DurableObject, env as bindings } from "cloudflare:workers";
import {
  type ClientOptions,
  connect,
  type HyperdriveBinding,
} from "../../../adapters/connectors/postgres/mod.ts";
import {
  coordinator,
  type CoordinatorClass,
  type CoordinatorNamespace,
  durableObject,
} from "../../../adapters/integrations/cloudflare/mod.ts";
import type { Holdfast } from "../../../mod.ts";
import { serve } from "./application.ts";

const env = bindings as {
  SERVER_0: HyperdriveBinding;
  SERVER_1?: HyperdriveBinding;
  Coordinator: CoordinatorNamespace;
  options: ClientOptions;
  isWarm: boolean;
  hasMonitor: boolean;
};

const servers = env.SERVER_1 === undefined ? env.SERVER_0 : [env.SERVER_0, env.SERVER_1];

function openOnStore(): Holdfast {
  return connect(servers, { ...env.options, store: durableObject(env.Coordinator) });
}

const onStore = openOnStore();
const Base: CoordinatorClass<object, DurableObject> = coordinator(onStore, DurableObject);
export class Coordinator extends Base {}

const warm = env.hasMonitor ? onStore : connect(servers, env.options);

export default {
  fetch(request: Request): Promise<Response> {
    return serve(env.isWarm ? warm : openOnStore(), "postgres", request);
  },
};
