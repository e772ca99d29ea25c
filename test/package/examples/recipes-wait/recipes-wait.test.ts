/**
 * Each first recipe of the manual, and each folder of `examples/`, through a restart of PostgreSQL with a new instance.
 *
 * The recipes take turns, and a call's 29 s begin only when its runtime has started. The server stays off until the
 * client reports that it has tried to connect and that its calls wait, so a quick retry cannot pass for a wait.
 */

import { globSync, mkdtempSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ROOT } from "../../../../scripts/step.ts";
import {
  type Cluster,
  startCluster,
  type TcpProxy,
  whyNoCluster,
  writeOwned,
} from "../../../support/cluster/mod.ts";
import { GaveUp, until } from "../../../support/cluster/wait.ts";
import { installPacked, type PackedProject } from "../../packed.ts";
import { type Observation, withObserver } from "./observer.ts";
import { type Call, PACKAGES, type Recipe, RECIPES } from "./recipes.ts";
import { CERTIFICATE, HANG_MS, type Instance } from "./runtimes.ts";

const missing = whyNoCluster();
for (const reason of new Set([missing, ...RECIPES.map((recipe) => recipe.missing)])) {
  if (reason) console.error(reason);
}

const OK = "ok";

// The payment service chooses its wait, and payments.test.ts takes it through an outage.
test("every folder of examples/ but the demo and the payment service is among the recipes", () => {
  const listed = new Set(RECIPES.flatMap(({ name }) => /^examples\/[^:]+/.exec(name) ?? []));
  expect([...listed, "examples/demo", "examples/payments"].sort()).toEqual(
    globSync("examples/*/", { cwd: ROOT }).sort(),
  );
});

test.for(RECIPES)("$name has no option for the wait", ({ files }) => {
  expect(Object.values(files).join("\n")).not.toMatch(/\bbuffer:/);
});

// A restart in this file is over before Bun's default of 10 s.
test.for(RECIPES.filter(({ name }) => /\bbun\b/i.test(name)))(
  "$name keeps a request open for longer than a call waits",
  ({ files }) => {
    const seconds = /idleTimeout: (\d+)/.exec(Object.values(files).join("\n"))?.[1];
    expect(Number(seconds)).toBeGreaterThan(30);
  },
);

/** Resolves to `OK`, or to what went wrong. */
async function send(instance: Instance, call: Call): Promise<string> {
  try {
    const response = await instance.fetch(...call);
    const body = await response.text();
    return response.ok ? OK : `${response.status} ${body}`;
  } catch (error) {
    return String(error);
  }
}

/** Waits until the instance's observation passes the check. Gives up when `ended` returns the outcome of a request. */
async function observeUntil(
  instance: Instance,
  what: string,
  check: (observation: Observation) => boolean,
  ended: () => string | undefined = () => undefined,
): Promise<Observation> {
  let last: Observation | undefined;
  return await until(async () => {
    const outcome = ended();
    last = await instance.observe();
    if (outcome === undefined) return check(last) && last;
    throw new GaveUp(`A request ended before ${what}: ${outcome}\n${JSON.stringify(last)}`);
  }, { what, timeoutMs: HANG_MS, everyMs: 20, detail: () => JSON.stringify(last) });
}

interface Outage {
  /** It started during the outage. */
  readonly instance: Instance;
  readonly end: () => Promise<void>;
}

describe.skipIf(missing)(`a new instance ${missing ?? ""}`, { timeout: 600_000 }, () => {
  let cluster: Cluster;
  let project: PackedProject;
  const sharedResources = new AsyncDisposableStack();

  beforeAll(async () => {
    project = sharedResources.use(await installPacked(PACKAGES));
    cluster = await startCluster({
      replicas: 0,
      auth: "scram-sha-256",
      password: "pw",
      database: "shop",
    });
    sharedResources.use(cluster);
    // The recipe for Supabase requires TLS.
    writeOwned(join(cluster.primary.data, "server.crt"), CERTIFICATE.cert);
    writeOwned(join(cluster.primary.data, "server.key"), CERTIFICATE.key);
    await cluster.primary.query("alter system set ssl = on");
    await cluster.primary.query("select pg_reload_conf()");
  }, 600_000);

  afterAll(() => sharedResources.disposeAsync());

  /** Deploys the recipe, stops the server, and starts a new instance. */
  async function startInOutage(
    recipe: Recipe,
    resources: AsyncDisposableStack,
  ): Promise<Outage> {
    const server = cluster.primary;
    if (!server.running) await server.start();
    await server.migrate(`drop schema public cascade; create schema public; ${recipe.schema}`);
    const files = Object.fromEntries(
      Object.entries(recipe.files).map(([path, text]) => [path, withObserver(text)]),
    );
    const folder = mkdtempSync(join(project.folder, "recipe-"));
    const proxies: TcpProxy[] = [];
    const start = await recipe.runtime({
      files,
      folder,
      server,
      resources,
      sharedResources,
      proxies,
    });
    await server.stop();
    for (const proxy of proxies) await proxy.behave({ kind: "refuse" });
    return {
      instance: resources.use(await start()),
      async end() {
        for (const proxy of proxies) await proxy.behave({ kind: "pass" });
        await server.start();
      },
    };
  }

  for (const recipe of RECIPES) {
    const { name, read, write } = recipe;
    const calls = write ? [read, write.call] : [read];

    describe.skipIf(recipe.missing)(`of ${name} ${recipe.missing ?? ""}`, () => {
      test(`waits for a restart${write ? ", and writes once" : ""}`, async () => {
        await using resources = new AsyncDisposableStack();
        const { instance, end } = await startInOutage(recipe, resources);
        const requests: Promise<void>[] = [];
        const outcomes: string[] = [];
        // The read comes first, so that it waits by itself and not because a write does.
        for (const call of calls) {
          requests.push(send(instance, call).then((outcome) => void outcomes.push(outcome)));
          const count = recipe.queriesAtStart ? 1 : requests.length;
          const isWaiting = (seen: Observation): boolean => seen.hasTried && seen.waiting >= count;
          await observeUntil(instance, `the wait of call ${count}`, isWaiting, () => outcomes[0]);
        }
        await end();

        await Promise.all(requests);
        expect(outcomes).toEqual(calls.map(() => OK));
        if (write) expect(await cluster.primary.query(`table ${write.table}`)).toHaveLength(1);
      });
    });
  }
});
