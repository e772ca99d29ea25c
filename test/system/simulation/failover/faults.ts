/** What befalls a cluster in one incident: drawn from the seed, most of it around the primary. */

import { contains } from "./log.ts";
import type { Server } from "./server.ts";
import { between, type World } from "./world.ts";

/** What incidents do to those who look after the servers. */
export interface Fleet {
  readonly nodes: readonly number[];
  kill(place: number): void;
  suspect(place: number): void;
  wish(place: number, to: string): void;
}

/** An incident lasts so long; then all is mended. */
export const INCIDENT_MS = 260;

export function strike(world: World, fleet: Fleet): void {
  const { random, agenda, watch } = world;
  const first = random();
  if (first < 0.5) crash(world, watch.lead);
  else if (first < 0.68) freeze(world, watch.lead);
  else if (first < 0.84) isolate(world, watch.lead, fleet);
  else if (first < 0.94) fleet.wish(pick(world, fleet.nodes.length), any(world).id);
  const more = Math.floor(random() * random() * 6);
  for (let n = 0; n < more; n++) {
    agenda.after(between(random, 0, 120), () => another(world, fleet));
  }
}

function another(world: World, fleet: Fleet): void {
  const { random, network, agenda, servers } = world;
  const place = pick(world, fleet.nodes.length);
  const draw = random();
  if (draw < 0.12) crash(world, any(world));
  else if (draw < 0.24) freeze(world, any(world));
  else if (draw < 0.34) isolate(world, any(world), fleet);
  else if (draw < 0.5) {
    const nodes = [...servers.map(({ node }) => node), ...fleet.nodes];
    const one = nodes[pick(world, nodes.length)] ?? 0;
    const other = nodes[pick(world, nodes.length)] ?? 0;
    network.cut(one, other);
    agenda.after(between(random, 5, 150), () => network.join(one, other));
  } else if (draw < 0.68) fleet.kill(place);
  else if (draw < 0.8) any(world).endSessions();
  else if (draw < 0.9) fleet.suspect(place);
  else fleet.wish(place, any(world).id);
}

function crash(world: World, server: Server): void {
  if (!server.running) return;
  world.tell?.(`${server.id} crashes`);
  server.crash();
  const { life } = server;
  if (world.random() < 0.4) return;
  world.agenda.after(between(world.random, 2, 200), () => {
    if (server.life === life) restart(world, server);
  });
}

/** A replica is started with what it had a while ago, and promoted by hand. */
export function restore(world: World): void {
  const { random, agenda, servers, watch } = world;
  const replicas = servers.filter((one) => one !== watch.lead && one.role === "replica");
  const server = replicas[pick(world, replicas.length)];
  const age = random() < 0.3 ? 0 : Math.floor(between(random, 0, 60));
  agenda.after(between(random, 0, 40), () => {
    if (server === undefined || !server.running || server.role === "primary") return;
    // Not in the middle of a failover, of which it may be a part.
    const { address } = watch.lead;
    if (servers.some(({ role, upstream }) => role === "replica" && upstream !== address)) return;
    // What only it had confirmed would be lost with it, whoever is promoted.
    const others = servers.filter((one) => one !== server && one.role === "replica");
    if (others.filter(({ tip }) => contains(tip, watch.kept)).length < world.synchronous) return;
    let { tip } = server;
    for (let n = 0; n < age && tip.before !== undefined; n++) tip = tip.before;
    world.tell?.(`${server.id} is restored with ${tip.timeline}/${tip.position}, and promoted`);
    server.restore(tip);
    // With all that there is, while there is no primary, that is a failover by hand.
    if (!watch.lead.running && contains(tip, watch.kept)) watch.adopt(server);
  });
}

/** As a primary it may be an old one by then; somebody may know, and start it as a replica. */
export function restart(world: World, server: Server): void {
  if (server.running) return;
  const { lead } = world.watch;
  // Whoever starts that one again knows that it has to be copied anew.
  if (server.stray && !lead.running) return;
  if (server.stray) server.tip = lead.tip;
  const knows = server !== lead && server.role === "primary" &&
    (server.stray || world.watch.isByHand || world.random() < 0.5);
  world.tell?.(`${server.id} starts${knows ? ` as a replica of ${lead.id}` : ""}`);
  server.start(knows ? lead.address : undefined);
}

function freeze(world: World, server: Server): void {
  if (!server.running || server.frozen) return;
  world.tell?.(`${server.id} freezes`);
  server.frozen = true;
  world.agenda.after(between(world.random, 5, 250), () => thaw(world, server));
}

export function thaw(world: World, server: Server): void {
  if (server.frozen) world.tell?.(`${server.id} thaws`);
  server.thaw();
}

function isolate(world: World, server: Server, fleet: Fleet): void {
  const { random, network, agenda } = world;
  const draw = random();
  const from = [
    ...(draw < 0.7 ? world.servers.map(({ node }) => node) : []),
    ...(draw > 0.4 ? fleet.nodes : []),
  ];
  world.tell?.(`${server.id} is cut off from ${from.join(", ")}`);
  for (const node of from) network.cut(server.node, node);
  agenda.after(between(random, 5, 250), () => {
    for (const node of from) network.join(server.node, node);
  });
}

function any(world: World): Server {
  return world.servers[pick(world, world.servers.length)] as Server;
}

function pick(world: World, count: number): number {
  return Math.floor(world.random() * count);
}
