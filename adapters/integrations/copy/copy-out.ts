/**
 * The messages of `COPY … TO STDOUT` (PostgreSQL manual, "COPY Operations").
 *
 * @module
 */

import type { Buffer } from "node:buffer";
import type { Sink } from "../../../src/model/transfer.ts";
import type { CopyHandler, Pipeline } from "../../connectors/postgres/connection/pipeline.ts";
import { malformed } from "../../shared/postgres/protocol/backend.ts";
import * as MESSAGE from "../../shared/postgres/protocol/message-types.ts";
import type { ServerFields } from "../../shared/postgres/protocol/error-fields.ts";

/**
 * Receives the data of one COPY. The server sends a CopyData message per row; the rows of one socket read are merged
 * into one chunk in place, overwriting the message headers.
 */
export class CopyOut implements CopyHandler {
  readonly #sink: Sink<Uint8Array>;
  #pipeline: Pipeline | undefined;
  #bytes: Buffer | undefined;
  #from = 0;
  #to = 0;

  constructor(sink: Sink<Uint8Array>) {
    this.#sink = sink;
  }

  message(pipeline: Pipeline, read: Buffer, at: number, end: number): void {
    if (read[at] !== MESSAGE.COPY_DATA) {
      if (read[at] === MESSAGE.COPY_IN_RESPONSE) throw malformed();
      this.#pipeline = pipeline;
      return this.#flush();
    }
    const bytes = pipeline.retain(read);
    if (bytes !== this.#bytes) {
      this.#flush();
      [this.#bytes, this.#from, this.#to] = [bytes, at + 5, end];
      return void Promise.resolve().then(() => this.#flush());
    }
    bytes.copyWithin(this.#to, at + 5, end);
    this.#to += end - at - 5;
  }

  refused(fields: ServerFields): ServerFields {
    this.#flush();
    return fields;
  }

  #flush(): void {
    if (this.#bytes === undefined) return;
    // Copied, because the consumer may transfer the chunk's memory while the rest of the buffer is still needed.
    const chunk = new Uint8Array(this.#bytes.subarray(this.#from, this.#to));
    this.#bytes = undefined;
    if (!this.#sink.push(chunk, chunk.length)) this.#pipeline?.pause(this.#sink);
  }
}
