/**
 * The second copy of a read: one that was hedged, lost its connection, or is stuck in a pipeline. A `select` can write
 * through a view, which its text does not show. So the database has to refuse the second copy if it writes, and then the
 * outcome of the first one counts.
 *
 * @module
 */

import type { HealthEndpoint } from "../health/state.ts";
import type { Answer } from "../model/result.ts";
import { classifyFailure } from "../outcomes/classify-failure.ts";
import type { Lease, Waiter } from "../pool/lease.ts";
import { asFailure } from "../pool/pool-failure.ts";
import type { Pool } from "../pool/pool.ts";
import type { Timer } from "../ports/runtime.ts";
import { learnWrite } from "../statement/statement-cache.ts";
import { mayJoin } from "./attempt-failures.ts";
import type { CallClient, ClassifiedFailure, Operation } from "./state.ts";
import { isAnswerInDoubt } from "./replaced-primary.ts";
import { isOnlyReplica } from "../model/topology.ts";
import { runStatement } from "./run-statement.ts";
import { noteBreak } from "./retry/crashes.ts";

/** How long a quick read that has lost the race may go on: to close its connection at once would cost more (our choice). */
const LOSER_MS = 100;

/** Records an attempt that may have run the statement. On a replica it cannot have written. */
export function recordLostCopy(
  endpoint: HealthEndpoint,
  operation: Operation,
  failed: ClassifiedFailure,
): void {
  operation.mayHaveRun = true;
  if (operation.safety !== "read" || operation.isIdempotent) return;
  if (isOnlyReplica(endpoint.member) || operation.batch !== undefined) return;
  operation.isSecondCopy = true;
  operation.firstCopy ??= { endpoint, failed };
}

/** The database refused a read because it writes: from now on its text goes to the primary, and is sent once. */
export function rememberWrite(client: CallClient, { plan }: Operation): void {
  learnWrite(client.plans, plan, client.dialect);
}

/** The same, for a call that goes on. */
export function treatAsWrite(client: CallClient, operation: Operation): void {
  operation.mayOnlyRead = false;
  if (operation.work !== "read" && !operation.isSecondCopy) return;
  operation.work = "write";
  operation.safety = "write";
  rememberWrite(client, operation);
}

/** The second copy of a read that waits behind a slow statement in its pipeline. It reports only an answer. */
export class PipelineCopy<R> implements Waiter {
  waitsSince: number;
  /** The database has refused it. */
  isWrite = false;
  readonly #endpoint: HealthEndpoint;
  readonly #pool: Pool;
  readonly #operation: Operation;
  #onAnswer: ((answer: Answer<R>, ranMs: number) => void) | undefined;
  #lease: Lease | undefined;
  #limit: Timer | undefined;

  constructor(
    endpoint: HealthEndpoint,
    first: Operation,
    waitsSince: number,
    onAnswer: (answer: Answer<R>, ranMs: number) => void,
  ) {
    this.#endpoint = endpoint;
    this.#pool = first.scope.poolOf(endpoint);
    const { native } = first;
    first.breaks ??= [];
    this.#operation = {
      ...first,
      isSecondCopy: true,
      native: native && { protocol: native.protocol },
    };
    this.waitsSince = waitsSince;
    this.#onAnswer = onAnswer;
  }

  granted(lease: Lease): void {
    const { client } = this.#operation.scope;
    const { clock } = this.#pool;
    const sentAt = clock.now();
    if (!mayJoin(client, this.#endpoint, this.#operation, lease)) {
      return this.#pool.release(lease, true, sentAt);
    }
    this.#lease = lease;
    runStatement<R>(this.#endpoint, lease, this.#operation, { begins: noop }).then((answer) => {
      this.#end(lease);
      const now = clock.now();
      if (isAnswerInDoubt(this.#endpoint, this.#operation, lease, now)) return;
      this.#onAnswer?.(answer, now - sentAt);
    }, (thrown: unknown) => {
      const failure = asFailure(thrown);
      const copy = { endpoint: this.#endpoint, operation: this.#operation, lease };
      noteBreak(copy, failure, clock.now() - sentAt);
      const { kind } = classifyFailure(failure, client.dialect);
      this.isWrite = kind === "readOnly";
      if (this.isWrite) rememberWrite(client, this.#operation);
      this.#end(lease);
    });
  }

  refused(): void {}

  /** The first copy has ended. */
  cancel(): void {
    this.#onAnswer = undefined;
    const lease = this.#lease;
    if (lease === undefined) return this.#pool.forget(this);
    this.#limit = this.#pool.clock.background(
      LOSER_MS,
      () => this.#pool.destroy(lease, "overtaken"),
    );
  }

  #end(lease: Lease): void {
    this.#limit?.cancel();
    this.#lease = undefined;
    this.#pool.release(lease, true, this.#pool.clock.now());
  }
}

function noop(): void {}
