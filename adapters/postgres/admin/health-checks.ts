/**
 * What a connection asks its server on its own account: who it is, how it does, whether it could write, where it
 * stands.
 *
 * @module
 */

import type { Place, Reach } from "../../../src/model/place.ts";
import type { RoleReport, Vitals } from "../../../src/ports.ts";
import type { Ask } from "./ask.ts";
import { Inspection } from "./inspect-role.ts";
import type { Lags } from "./replication-lag.ts";
import { Measure } from "./measure-load.ts";
import { PositionQuery } from "./replication-position.ts";
import { WriteCheck, type WriteCheckConnection } from "./check-writes.ts";

/** The questions to one server, each with what it learned that the server does not answer. */
export class HealthChecks {
  /** For what is asked besides. */
  readonly ask: Ask;
  readonly #inspection: Inspection;
  readonly #measure: Measure;
  readonly #rehearsal: WriteCheck;
  readonly #place: PositionQuery;

  constructor(stage: WriteCheckConnection, lags: Lags) {
    this.ask = stage.ask;
    this.#inspection = new Inspection(stage.ask);
    this.#measure = new Measure(stage.ask, lags);
    this.#rehearsal = new WriteCheck(stage);
    this.#place = new PositionQuery(stage.ask);
  }

  inspect(): Promise<RoleReport> {
    return this.#inspection.report();
  }

  measure(): Promise<Vitals> {
    return this.#measure.take();
  }

  async rehearse(): Promise<{ readonly writable: boolean }> {
    return { writable: await this.#rehearsal.run() };
  }

  place(reach?: Reach): Promise<Place | undefined> {
    return this.#place.put(reach);
  }
}
