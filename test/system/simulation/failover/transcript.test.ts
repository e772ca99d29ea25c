/** What is done, step by step, where nothing else goes wrong. */

import { expect, test } from "vitest";
import { FENCED } from "../../../../src/model/server-view.ts";
import { Agenda } from "../fleet/agenda.ts";
import { Coordinator } from "./coordinator.ts";
import { Network } from "./network.ts";
import { REAL } from "./plans.ts";
import { Server } from "./server.ts";
import { Watch } from "./watch.ts";
import type { World } from "./world.ts";

interface Stage {
  readonly world: World;
  readonly servers: readonly [Server, Server, Server];
  coordinator(place: number): Coordinator;
  /** Lets time pass until there is nothing more to do; answers what was done, each step once. */
  run(ms?: number): readonly string[];
}

/** A primary with two standbys one of which confirms. No chance: all takes the same time. */
function stage(): Stage {
  const agenda = new Agenda();
  const told: string[] = [];
  const servers: Server[] = [];
  const random = () => 0.5;
  const network = new Network(random);
  const watch = new Watch();
  const tell = (what: string) => {
    if (what !== told.at(-1)) told.push(what);
  };
  const world: World = { agenda, random, network, watch, servers, synchronous: 1, tell };
  const [s0, s1, s2] = [0, 1, 2].map((node) =>
    new Server(world, node, node === 0 ? "primary" : "replica")
  ) as [Server, Server, Server];
  servers.push(s0, s1, s2);
  watch.begin(s0);
  for (const replica of [s1, s2]) {
    replica.upstream = s0.address;
    replica.seek(0);
  }
  s0.synchronise(1, ["s1", "s2"]);
  const entry = { primary: "s0", epoch: 1, names: ["s1", "s2"] };
  agenda.runUntil(10);
  return {
    world,
    servers: [s0, s1, s2],
    coordinator: (place) => new Coordinator(world, REAL, 10 + place, entry),
    run(ms = 300) {
      agenda.runUntil(agenda.now + ms);
      return told.splice(0).map(inWords);
    },
  };
}

/** `c10 s0: {"do":"fence","ids":["s1"]}` → `c10 fence s1` */
function inWords(line: string): string {
  const [, who, json] = /^(c\d+) s\d+: (.*)$/.exec(line) ?? [];
  if (json === undefined) return line;
  const { do: what, ...rest } = JSON.parse(json) as { readonly do: string };
  return [who, what, ...Object.values(rest).map(String)].join(" ");
}

/** A first look at all, in which there is nothing to do. */
function settled(set: Stage): void {
  set.run(100);
}

test("when the primary dies, the replicas are locked and fenced, and one is promoted", () => {
  const set = stage();
  set.coordinator(0);
  settled(set);
  set.servers[0].crash();
  expect(set.run()).toEqual([
    "c10 lock s1,s2",
    "c10 fence s1,s2",
    "c10 follow s2 s1:5432",
    "c10 synchronise s1 1 s2",
    "c10 promote s1",
    "s1 is the primary of timeline 2, with 1",
    "c10 done s1",
    "c10 lock s1,s2",
    "c10 synchronise s2 1 s2",
    "c10 done s1",
  ]);
});

test("when the coordinator dies before a decision, another coordinator restarts the failover", () => {
  const set = stage();
  const first = set.coordinator(0);
  settled(set);
  set.servers[0].crash();
  set.world.agenda.runUntil(set.world.agenda.now + 1);
  while (set.servers[2].upstream !== FENCED) set.world.agenda.runUntil(set.world.agenda.now + 0.1);
  first.die();
  set.coordinator(1);
  const steps = set.run();
  expect(steps.filter((step) => step.startsWith("c10"))).toEqual([
    "c10 lock s1,s2",
    "c10 fence s1,s2",
  ]);
  expect(steps.filter((step) => step.startsWith("c11")).slice(0, 3)).toEqual([
    "c11 lock s1,s2",
    "c11 follow s2 s1:5432",
    "c11 synchronise s1 1 s2",
  ]);
});

test("a switchover makes the primary read-only, then promotes the chosen replica", () => {
  const set = stage();
  const coordinator = set.coordinator(0);
  settled(set);
  coordinator.wish("s2");
  expect(set.run(100)).toEqual([
    "c10 lock s0,s1,s2",
    "c10 refuseWrites s0 true",
    "c10 fence s1,s2",
    "c10 await s1, s2 cut off",
    "c10 follow s1 s2:5432",
    "c10 synchronise s2 1 s1",
    "c10 promote s2",
    "s2 is the primary of timeline 2, with 1",
    "c10 done s2",
    "c10 lock s1,s2",
    "c10 synchronise s1 1 s1",
    "c10 done s2",
  ]);
});

test("a frozen primary is not replaced while the failover is undecided", () => {
  const set = stage();
  const coordinator = set.coordinator(0);
  settled(set);
  set.servers[0].frozen = true;
  set.world.network.cut(1, 2);
  const steps = set.run(200);
  expect(steps.slice(0, 2)).toEqual(["c10 lock s1,s2", "c10 fence s1,s2"]);
  expect(coordinator.entry.primary).toBe("s0");
});
