/**
 * Cloudflare's side of the coordinator: storage, the alarm, hibernation and billing. The object is billed while it has a
 * request, a timer or a connection, and loses its memory after ten seconds without any.
 */

import {
  coordinatorClass,
  type CoordinatorObject,
  type ObjectStorage,
} from "../../../../adapters/integrations/cloudflare/object-class.ts";
import type { CoordinatorNamespace } from "../../../../adapters/stores/durable-object/mod.ts";
import type { HoldfastOptions } from "../../../../src/options/types.ts";
import { link } from "./link.ts";
import { Invocation, type World } from "./world.ts";

const HIBERNATES_AFTER_MS = 10_000;
const MEMORY_GB = 0.128;
/** Cloudflare's soft limit for one object. */
const REQUESTS_PER_SECOND = 1_000;

/** The binding of one object in region 0, which calls `options` each time it is loaded. */
export function objectNamespace(
  world: World,
  options: () => HoldfastOptions,
): CoordinatorNamespace {
  const { agenda, usage } = world;
  const Class = coordinatorClass(Object, options);
  const storage = objectStorage(world, (scheduledTime) => {
    void deliver((object) => object.alarm({ scheduledTime }));
  });
  let loaded: { readonly object: CoordinatorObject; readonly life: Invocation } | undefined;
  let isActive = false;
  let activeAt = 0;

  function bill(): void {
    if (isActive) usage.objectGbSeconds += MEMORY_GB * (agenda.now - activeAt) / 1_000;
    const wasActive = isActive;
    isActive = loaded?.life.isIdle === false;
    if (wasActive || isActive) activeAt = agenda.now;
  }

  function deliver<T>(call: (object: CoordinatorObject) => Promise<T>): Promise<T> {
    usage.objectRequests++;
    if (loaded === undefined || (!isActive && agenda.now - activeAt >= HIBERNATES_AFTER_MS)) {
      loaded?.life.end();
      const life = new Invocation(0);
      loaded = { life, object: new Class({ storage, waitUntil: life.waitUntil }, {}) };
    }
    const { life, object } = loaded;
    const reply = world.within(life, () => call(object));
    life.waitUntil(reply);
    bill();
    return reply;
  }

  world.onRest = bill;
  const send = link(world, REQUESTS_PER_SECOND);
  const stub = new Proxy({}, {
    get: (_, method: "sync") => (...args: [unknown]) =>
      send(() => deliver((object) => object[method](...args))),
  });
  return { getByName: () => stub };
}

/** Setting the alarm is billed as a row written. */
function objectStorage({ agenda, usage }: World, onAlarm: (at: number) => void): ObjectStorage {
  const rows = new Map<string, string>();
  let alarms = 0;
  return {
    sql: {
      exec(query, name = "", value = "") {
        if (query.startsWith("select")) return rows.has(name) ? [{ value: rows.get(name) }] : [];
        if (query.startsWith("insert")) {
          usage.objectRows++;
          rows.set(name, value);
        } else if (!query.startsWith("create")) throw new Error(`Not simulated: ${query}`);
        return [];
      },
    },
    setAlarm(at) {
      usage.objectRows++;
      const alarm = ++alarms;
      agenda.after(Math.max(0, at - Date.now()), () => {
        if (alarm === alarms) onAlarm(at);
      });
      return Promise.resolve();
    },
  };
}
