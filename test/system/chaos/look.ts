/**
 * One server's account of itself, as the harness asks for it: straight, not through a proxy.
 */

import type { Post } from "./ring.ts";

/** What it says; what it does not say is `undefined`. */
export interface Look {
  readonly post: Post;
  readonly role: "primary" | "standby" | "silent";
  readonly timeline?: number;
  /** A primary: who streams from it. */
  readonly standbys: readonly string[];
  /** A primary: which of them a commit waits for. */
  readonly synchronous: string;
  readonly lsn?: string;
}

interface LookRow extends Record<string, unknown> {
  readonly standby: boolean;
  readonly timeline: number | null;
  readonly standbys: readonly string[];
  readonly synchronous: string;
  readonly lsn: string;
}

/** Longer, and it hangs. */
const PATIENCE_MS = 1_000;

const LOOK = `select pg_is_in_recovery() as standby,
  case when pg_is_in_recovery() then (select received_tli from pg_stat_wal_receiver)
    else ('x' || substr(pg_walfile_name(pg_current_wal_insert_lsn()), 1, 8))::bit(32)::int
  end as timeline,
  array(select application_name from pg_stat_replication where state = 'streaming') as standbys,
  current_setting('synchronous_standby_names') as synchronous,
  case when pg_is_in_recovery()
    then greatest(pg_last_wal_receive_lsn(), pg_last_wal_replay_lsn())
    else pg_current_wal_insert_lsn()
  end::text as lsn`;

/** Never rejects: who does not answer is silent. */
export async function look(post: Post): Promise<Look> {
  const silent: Look = { post, role: "silent", standbys: [], synchronous: "" };
  if (!post.node.running) return silent;
  try {
    const [row] = await post.node.query<LookRow>(LOOK, [], { timeoutMs: PATIENCE_MS });
    if (row === undefined) return silent;
    return {
      post,
      role: row.standby ? "standby" : "primary",
      standbys: row.standbys,
      synchronous: row.synchronous,
      lsn: row.lsn,
      ...(row.timeline === null ? {} : { timeline: row.timeline }),
    };
  } catch {
    return silent;
  }
}

/**
 * Whether a standby takes its changes from that primary, as both say: one that has diverged begins to stream ten times
 * a second, only to hear that its timeline has ended.
 */
export function streams({ post, timeline }: Look, primary: Look): boolean {
  return primary.standbys.includes(post.node.name) && timeline === primary.timeline;
}
