/** Plays one history under a warm client's traffic, and compares the clients after each step. */

import { Invocation, World } from "../invocations/world.ts";
import { ACTIONS } from "./actions.ts";
import { Clients, type Trace } from "./clients.ts";
import { Cluster } from "./cluster.ts";
import {
  compareReads,
  compareStatus,
  compareWrites,
  type Difference,
  type Scene,
} from "./compare.ts";
import { READ, WRITE } from "./connector.ts";
import type { History, Step } from "./history.ts";
import { roleOf } from "./reports.ts";
import { failover, statement, visit } from "./requests.ts";
import type { Server } from "./server.ts";

/** A history that takes longer has a call that hangs. */
const MAX_STEP_MS = 600_000;

export interface Finding extends Difference {
  /** The history up to the difference. */
  readonly history: History;
}

export async function play(history: History, log?: (line: string) => void): Promise<Finding[]> {
  using world = new World(history.seed, history.platform);
  const { agenda } = world;
  const trace: Trace = (who, what) =>
    log?.(
      `${(agenda.now / 1_000).toFixed(3)} ${who} ${
        typeof what === "string" ? what : JSON.stringify(what)
      }`,
    );
  const progress = { isOver: false };
  const playing = world.within(new Invocation(0), () => {
    const cluster = new Cluster(history.servers, Date.now);
    const clients = new Clients(world, cluster, history, trace);
    return playSteps({ world, cluster, clients, trace }, history);
  });
  void Promise.allSettled([playing]).then(() => progress.isOver = true);
  while (!progress.isOver) {
    if (agenda.now > MAX_STEP_MS * (history.steps.length + 1)) {
      return [{ kind: "a call hangs", detail: "", history }];
    }
    await world.runUntil(agenda.now + 5_000);
  }
  return await playing;
}

const WARM_UP_MS = 15_300;
const BRIEF_MS = 3_000;
/** A health check's interval, and the 40 s after which a client follows the only primary at the latest. */
const SETTLE_MS = 55_000;

async function playSteps(scene: Scene, history: History): Promise<Finding[]> {
  const { world, cluster, clients, trace } = scene;
  const findings: Finding[] = [];
  startTraffic(scene);
  await world.delay(WARM_UP_MS);
  let cookie: string | undefined;
  let isSettled = true;
  for (const [index, step] of history.steps.entries()) {
    if (isSettled) cookie = (await clients.request("warm", visit(WRITE))).cookie ?? cookie;
    const chosen = await apply(scene, step);
    isSettled = !step.isBrief || index === history.steps.length - 1;
    await world.delay(isSettled ? SETTLE_MS : BRIEF_MS);
    if (!isSettled) continue;
    for (const one of cluster.servers) {
      trace(one.id, one.isUp ? roleOf(one, cluster.servers) : one.state);
    }
    const steps = history.steps.slice(0, index + 1);
    for await (const difference of compare(scene, chosen, cookie)) {
      trace("DIFFERENCE", difference);
      findings.push({ ...difference, history: { ...history, steps } });
    }
  }
  return findings;
}

/** `cookie` is from before the step. */
async function* compare(
  scene: Scene,
  chosen: Server | undefined,
  cookie: string | undefined,
): AsyncGenerator<Difference> {
  yield* compareWrites(scene, chosen);
  yield* compareReads(scene, "read");
  yield* compareReads(scene, "read with a cookie", cookie);
  yield* compareStatus(scene);
}

const TRAFFIC_INTERVAL_MS = 2_000;

/** One writer and one reader, who each wait for their last call. */
function startTraffic({ world, cluster, clients }: Scene): void {
  const { current } = world;
  world.every(1_000, 0, Infinity, () => cluster.heartbeat());
  for (const [turn, text] of [WRITE, READ].entries()) {
    let isWaiting = false;
    world.every(TRAFFIC_INTERVAL_MS, turn * TRAFFIC_INTERVAL_MS / 2, Infinity, () => {
      if (isWaiting) return;
      isWaiting = true;
      const call = world.within(current, () => clients.request("warm", statement(text)));
      void call.then(() => isWaiting = false);
    });
  }
}

/** Skips a step that is impossible, as after shrinking. Returns the server that a command has made the primary. */
async function apply({ cluster, clients, trace }: Scene, step: Step): Promise<Server | undefined> {
  const server = cluster.find(step.server);
  const action = ACTIONS[step.action];
  const isPossible = server !== undefined && action.weight(server, cluster) > 0;
  trace(isPossible ? "STEP" : "SKIPPED", `${step.action} ${step.server}`);
  if (!isPossible) return undefined;
  if (action.run !== undefined) {
    action.run(server, cluster);
    cluster.replicate();
    return undefined;
  }
  const rival = cluster.primaryBeside(server) as Server;
  const outcome = await clients.request("operator", failover(rival.id, server.id));
  trace("operator", outcome);
  if (outcome.result !== server.id) return undefined;
  cluster.reinstate(server);
  return server;
}
