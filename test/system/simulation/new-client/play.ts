/** Plays one history under a warm client's traffic, and compares the clients after each step. */

import { Invocation, World } from "../invocations/world.ts";
import { ACTIONS } from "./actions.ts";
import { Clients, type Trace } from "./clients.ts";
import { Cluster } from "./cluster.ts";
import { comparePrimaryCalls, compareReads, compareStatus } from "./compare.ts";
import { READ, WRITE } from "./connector.ts";
import { compareDuringFault } from "./during-fault.ts";
import type { History, Step } from "./history.ts";
import { roleOf } from "./reports.ts";
import { failover, statement, visit } from "./requests.ts";
import { checkingBars, type Difference, type Scene } from "./scene.ts";
import type { Server } from "./server.ts";

/** A history that takes longer has a call that hangs. */
const MAX_STEP_MS = 600_000;

export interface Finding extends Difference {
  /** The history up to the difference. */
  readonly history: History;
}

/** Returns the first difference of each kind. */
export async function play(history: History, log?: (line: string) => void): Promise<Finding[]> {
  using world = new World(history.seed, history.platform);
  world.storeRoundTripMs = history.roundTripMs;
  const { agenda } = world;
  const trace: Trace = (who, what) =>
    log?.(
      `${(agenda.now / 1_000).toFixed(3)} ${who} ${
        typeof what === "string" ? what : JSON.stringify(what)
      }`,
    );
  const findings: Finding[] = [];
  const played: Step[] = [];
  const report = (difference: Difference): void => {
    trace("DIFFERENCE", difference);
    if (findings.some(({ kind }) => kind === difference.kind)) return;
    findings.push({ ...difference, history: { ...history, steps: [...played] } });
  };
  const progress = { isOver: false };
  const playing = world.within(new Invocation(0), () => {
    const cluster = new Cluster(history.servers, Date.now);
    const clients = new Clients(world, cluster, history, trace);
    return playSteps({ world, cluster, clients, trace, report }, history.steps, played);
  });
  void Promise.allSettled([playing]).then(() => progress.isOver = true);
  while (!progress.isOver) {
    if (agenda.now > MAX_STEP_MS * (history.steps.length + 1)) {
      return [{ kind: "a call hangs", detail: "", history }];
    }
    await world.runUntil(agenda.now + 5_000);
  }
  await playing;
  return findings;
}

const WARM_UP_MS = 15_300;
const BRIEF_MS = 3_000;
/** A health check's interval, and the 40 s after which a client follows the only primary at the latest. */
const SETTLE_MS = 55_000;

/** `played` receives each step as it begins. */
async function playSteps(scene: Scene, steps: readonly Step[], played: Step[]): Promise<void> {
  const { world, cluster, clients, trace, report } = scene;
  startTraffic(scene);
  await world.delay(WARM_UP_MS + clients.recordDelayMs);
  const duringFaults: Promise<void>[] = [];
  let cookie: string | undefined;
  let isSettled = true;
  for (const step of steps) {
    if (isSettled) cookie = (await clients.request("warm", visit(WRITE))).cookie ?? cookie;
    played.push(step);
    const chosen = await apply(
      scene,
      step,
      () => duringFaults.push(compareDuringFault(scene, cookie)),
    );
    isSettled = !step.isBrief || played.length === steps.length;
    await world.delay(isSettled ? SETTLE_MS + clients.recordDelayMs : BRIEF_MS);
    if (!isSettled) continue;
    await Promise.all(duringFaults);
    for (const one of cluster.servers) {
      trace(one.id, one.isUp ? roleOf(one, cluster.servers) : one.state);
    }
    for await (const difference of compare(scene, chosen, cookie)) report(difference);
  }
}

/** `cookie` is from before the step. */
async function* compare(
  scene: Scene,
  chosen: Server | undefined,
  cookie: string | undefined,
): AsyncGenerator<Difference> {
  yield* comparePrimaryCalls(scene, chosen);
  yield* compareReads(scene, "read");
  yield* compareReads(scene, "read with a cookie", cookie);
  yield* compareStatus(scene);
}

const TRAFFIC_INTERVAL_MS = 2_000;

/** One writer and one reader, who each wait for their last call. */
function startTraffic(scene: Scene): void {
  const { world, cluster, clients } = scene;
  const { current } = world;
  world.every(1_000, 0, Infinity, () => cluster.heartbeat());
  for (const [turn, text] of [WRITE, READ].entries()) {
    const request = checkingBars(scene, "warm", text === WRITE ? "write" : "read", statement(text));
    let isWaiting = false;
    world.every(TRAFFIC_INTERVAL_MS, turn * TRAFFIC_INTERVAL_MS / 2, Infinity, () => {
      if (isWaiting) return;
      isWaiting = true;
      const call = world.within(current, () => clients.request("warm", request));
      void call.then(() => isWaiting = false);
    });
  }
}

/** Skips a step that is impossible, as after shrinking. Returns the server that a command has made the primary. */
async function apply(
  { world, cluster, clients, trace }: Scene,
  step: Step,
  onShortFault: () => void,
): Promise<Server | undefined> {
  const server = cluster.find(step.server);
  const action = ACTIONS[step.action];
  const isPossible = server !== undefined && action.weight(server, cluster) > 0;
  trace(isPossible ? "STEP" : "SKIPPED", `${step.action} ${step.server}`);
  if (!isPossible) return undefined;
  if (action.run !== undefined) {
    action.run(server, cluster);
    if (!server.isUp && (step.isBrief || action.end !== undefined)) onShortFault();
    if (action.durationMs !== undefined) await world.delay(action.durationMs);
    action.end?.(server);
    cluster.replicate();
    return undefined;
  }
  const rival = cluster.rivalOf(server) as Server;
  const outcome = await clients.request("operator", failover(rival.id, server.id));
  trace("operator", outcome);
  if (outcome.result !== server.id) return undefined;
  cluster.choose(server, rival);
  return server;
}
