/**
 * What a person does who looks after the servers: brings dead ones back, makes standbys of old primaries.
 * What holdfast is to do by itself is left to it for a while, and told when it had to be done by hand.
 */

import { setTimeout as sleep } from "node:timers/promises";
import { bringBack } from "./bring-back.ts";
import { failOver } from "./fail-over.ts";
import { type Look, streams } from "./look.ts";
import type { Post } from "./ring.ts";
import type { Stage } from "./stage.ts";

/** So long nothing may be missing before the next fault: a diverged standby streams now and then. */
const STEADY_MS = 600;
/** So long something may be missing before it is done by hand. */
const PATIENCE_MS = 10_000;
/** Against a hang. */
const LIMIT_MS = 120_000;
const LOOK_EVERY_MS = 100;

/** What had to be done by hand. */
export interface Mended {
  /** Servers that came back, and how. */
  readonly returned: readonly string[];
  /** What holdfast should have done. */
  readonly byHand: readonly string[];
}

/** Something that is not as it should be. */
type Want =
  | { readonly kind: "primary" }
  /** It is dead, or a primary of the past. */
  | { readonly kind: "return"; readonly post: Post }
  | { readonly kind: "follow"; readonly post: Post }
  | { readonly kind: "synchronous" };

/** Brings about one primary that waits for either of two standbys, whatever was before. */
export async function mend(stage: Stage): Promise<Mended> {
  const returned: string[] = [];
  const byHand: string[] = [];
  const limit = performance.now() + LIMIT_MS;
  let was = "";
  let since = performance.now();
  for (;;) {
    const looks = await stage.ring.look();
    const primary = newestPrimary(looks);
    const want = wanting(looks, primary);
    const now = performance.now();
    const is = `${primary?.node.name} ${want?.kind} ${
      want && "post" in want && want.post.node.name
    }`;
    if (is !== was) [was, since] = [is, now];
    if (want === undefined && now - since >= STEADY_MS) return { returned, byHand };
    if (now > limit) {
      throw new Error(`The servers were not mended: ${is}; by hand: ${byHand.join(", ")}`);
    }
    if (want?.kind === "return" && primary !== undefined) {
      returned.push(`${want.post.node.name} ${await bringBack(stage, want.post, primary)}`);
    } else if (want !== undefined && isDue(stage, want, now - since)) {
      byHand.push(await doByHand(stage, want, primary, byHand));
      since = performance.now();
    } else await sleep(LOOK_EVERY_MS);
  }
}

function newestPrimary(looks: readonly Look[]): Post | undefined {
  const primaries = looks.filter(({ role }) => role === "primary");
  return primaries.sort((one, other) => (other.timeline ?? 0) - (one.timeline ?? 0))[0]?.post;
}

function wanting(looks: readonly Look[], primary: Post | undefined): Want | undefined {
  const own = looks.find(({ post }) => post === primary);
  if (primary === undefined || own === undefined) return { kind: "primary" };
  for (const each of looks) {
    const { post, role } = each;
    if (post === primary) continue;
    if (!post.node.running || role === "primary") return { kind: "return", post };
    if (!streams(each, own)) return { kind: "follow", post };
  }
  const waitedFor = new Set(own.synchronous.match(/\w+/g));
  return own.standbys.every((name) => waitedFor.has(name)) ? undefined : { kind: "synchronous" };
}

/** Where the clients only follow, nobody else fails over. */
function isDue({ promoter }: Stage, want: Want, forMs: number): boolean {
  return forMs > (promoter === "operator" && want.kind === "primary" ? 0 : PATIENCE_MS);
}

async function doByHand(
  stage: Stage,
  want: Want,
  primary: Post | undefined,
  before: readonly string[],
): Promise<string> {
  const { ring, promoter } = stage;
  if (want.kind === "primary" || primary === undefined) {
    if (promoter === "operator") return `${(await failOver(ring)).node.name} was promoted`;
    const dead = ring.posts.find(({ node }) => !node.running);
    if (dead === undefined) throw new Error("All servers live, and none is the primary");
    await dead.node.start();
    return `${dead.node.name} was started again: nobody had been promoted`;
  }
  const { name } = primary.node;
  if (want.kind === "synchronous") {
    const names = ring.posts.filter((post) => post !== primary).map(({ node }) => node.name);
    await primary.node.query(
      `alter system set synchronous_standby_names = 'ANY 1 (${names.join(", ")})'`,
    );
    await primary.node.query("select pg_reload_conf()");
    return `${name} was told to wait for either standby`;
  }
  const pointed = `${want.post.node.name} was pointed at ${name}`;
  if (!before.includes(pointed)) {
    await ring.repoint(want.post, primary);
    return pointed;
  }
  await want.post.node.stop("immediate");
  await ring.startAfresh(want.post, primary);
  return `${want.post.node.name} got a fresh copy of ${name}`;
}
