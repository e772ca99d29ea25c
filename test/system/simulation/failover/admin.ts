/** A person who, once all is well again, makes replicas of old primaries and copies anew what has parted. */

import { contains } from "./log.ts";
import type { Server } from "./server.ts";
import type { World } from "./world.ts";

export function tidy(world: World): void {
  const lead = leader(world);
  if (lead === undefined) return;
  for (const server of world.servers) {
    if (server === lead || !server.running || server.frozen) continue;
    const parted = !contains(lead.tip, server.tip);
    if (server.role === "replica" && !parted) continue;
    // Two timelines may bear one number where somebody promoted a server by hand.
    const isOld = server.role === "primary" || server.tip.timeline < lead.tip.timeline ||
      (parted && server.tip.timeline === lead.tip.timeline);
    if (!isOld) continue;
    world.tell?.(`${server.id} is made a replica of ${lead.id}${parted ? ", copied anew" : ""}`);
    server.crash();
    if (parted) server.tip = lead.tip;
    server.start(lead.address);
  }
}

/** The primary of the newest timeline that there is. */
export function leader(world: World): Server | undefined {
  const lead = world.watch.lead;
  return lead.running && !lead.frozen && lead.role === "primary" ? lead : undefined;
}
