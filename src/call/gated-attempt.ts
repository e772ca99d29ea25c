/**
 * An attempt that passes its connector's `gate` before it takes the pool's last place, or waits for one. So requests
 * that a framework holds back never fill the pool.
 *
 * @module
 */

import { Attempt } from "./attempt.ts";

export class GatedAttempt<R> extends Attempt<R> {
  protected override acquire(): void {
    const { endpoint: { connector: { gate } }, operation, pool, timer } = this;
    const { inUse, waiting, allowed } = pool.permits;
    const leavesPlace = inUse + waiting + 1 < allowed;
    if (!gate || leavesPlace || operation.pinnedConnection?.lease) return super.acquire();
    timer.waitsFrom(timer.runAt);
    timer.set(operation.now);
    void (operation.context?.(gate.pass) ?? gate.pass()).then((failure) => {
      if (this.isSettled) return;
      if (failure) return this.fail(failure);
      const lease = (operation.native?.owner ?? pool).acquire(this, pool.clock.now());
      if (lease) this.granted(lease);
    });
  }
}
