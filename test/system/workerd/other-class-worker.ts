/** A Worker whose store is bound to what is no coordinator: `/<class>/<method>` tells the error. */

import { DurableObject } from "cloudflare:workers";
import {
  type CoordinatorNamespace,
  durableObject,
} from "../../../adapters/integrations/cloudflare/mod.ts";

/** As objects were before they had methods that can be called from outside. */
export class Old {
  fetch(): Response {
    return new Response();
  }
}

/** One for something else. */
export class Other extends DurableObject {}

/** One that has such a method by chance. */
export class Alike extends DurableObject {
  snapshot(): string {
    return "of something else";
  }
}

export default {
  async fetch(
    request: Request,
    env: Readonly<Record<string, CoordinatorNamespace>>,
  ): Promise<Response> {
    const namespace = env[new URL(request.url).pathname.slice(1)];
    if (namespace === undefined) return new Response(null, { status: 404 });
    const told = await durableObject(namespace).snapshot().then(
      () => "answered",
      ({ name, message }: Error) => `${name}: ${message}`,
    );
    return new Response(told);
  },
};
