/** A subscription that records what its callbacks get. */

import type { Holdfast, Subscription } from "../../../../mod.ts";
import { type ClusterNode, until } from "../../../support/cluster/mod.ts";

export class Recorder {
  readonly payloads: string[] = [];
  /** `mayHaveMissed` of each `onListen`. */
  readonly listens: boolean[] = [];
  readonly errors: unknown[] = [];
  subscription!: Subscription;

  async untilListens(times: number): Promise<void> {
    await until(() => this.listens.length >= times, {
      what: `onListen number ${times}`,
      detail: () => this.errors.join("\n"),
    });
  }

  /** Sends a notification, and waits for it. */
  async hears(node: ClusterNode, payload: string): Promise<void> {
    await node.query("select pg_notify($1, $2)", [this.subscription.channel, payload]);
    await until(() => this.payloads.includes(payload), { what: `the notification ${payload}` });
  }
}

export async function record(db: Holdfast, channel = "jobs"): Promise<Recorder> {
  const recorder = new Recorder();
  recorder.subscription = await db.listen(channel, (payload) => recorder.payloads.push(payload), {
    onListen: ({ mayHaveMissed }) => recorder.listens.push(mayHaveMissed),
    onError: (error) => recorder.errors.push(error),
  });
  return recorder;
}

const LISTENING = "from pg_stat_activity where query ~ '^(un)?listen '";

/** The last statement of each listening connection that has had no heartbeat since. */
export async function listeningSessions(node: ClusterNode): Promise<string[]> {
  return (await node.query<{ query: string }>(`select query ${LISTENING}`)).map((row) => row.query);
}

export async function untilNoneListens(node: ClusterNode): Promise<void> {
  await until(async () => (await listeningSessions(node)).length === 0, {
    what: "no listening session",
  });
}

/** Ends all sessions of the ordinary role. */
export async function terminate(node: ClusterNode): Promise<void> {
  await node.query(
    "select pg_terminate_backend(pid) from pg_stat_activity where usename = 'ordinary'",
  );
}
