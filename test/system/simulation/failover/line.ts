/**
 * A coordinator's connection to a server. In order, as TCP is; an answer may be lost, a question be late, and what
 * was asked be done long after whoever asked has gone.
 */

import type { Server, Session } from "./server.ts";
import { between, type World } from "./world.ts";

/** Nobody waits longer for an answer. */
const PATIENCE_MS = 25;

export class Line {
  readonly #world: World;
  readonly #node: number;
  readonly server: Server;
  locked: "us" | "others" | "no" = "no";
  open = true;
  #last = 0;
  #session: Session | undefined;
  #life = -1;

  constructor(world: World, node: number, server: Server) {
    this.#world = world;
    this.#node = node;
    this.server = server;
  }

  /** `told` hears the answer, once; `undefined`: there was none, and the line is closed. */
  ask<T>(
    what: (server: Server, session: Session) => T,
    told: (answer: T | undefined) => void,
  ): void {
    const { agenda, network } = this.#world;
    let settled = false;
    const settle = (answer: T | undefined) => {
      if (settled) return;
      settled = true;
      if (answer === undefined) this.close();
      told(answer);
    };
    const fail = () => agenda.after(network.delay(), () => settle(undefined));
    agenda.after(PATIENCE_MS, () => settle(undefined));
    this.#send(() => {
      if (!this.#reaches()) return;
      if (!this.server.running) return fail();
      this.server.when(() => {
        const session = this.#enter();
        if (session === undefined) return fail();
        const answer = what(this.server, session);
        agenda.after(network.delay(), () => {
          if (this.#reaches()) settle(answer);
        });
      });
    });
  }

  close(): void {
    if (!this.open) return;
    this.open = false;
    this.locked = "no";
    this.#send(() => this.#leave());
  }

  #leave(): void {
    // Without a word from the other side the server finds out after a while.
    if (!this.#reaches()) {
      const { agenda, random } = this.#world;
      return agenda.after(between(random, 20, 200), () => this.#leave());
    }
    this.server.when(() => {
      if (this.#session !== undefined) this.server.leave(this.#session);
    });
  }

  #enter(): Session | undefined {
    if (this.#session === undefined) {
      this.#session = { open: true };
      this.#life = this.server.life;
      this.server.welcome(this.#session);
    }
    return this.#session.open && this.#life === this.server.life ? this.#session : undefined;
  }

  #send(arrive: () => void): void {
    const { agenda, network } = this.#world;
    this.#last = Math.max(this.#last, agenda.now + network.delay());
    agenda.at(this.#last, arrive);
  }

  #reaches(): boolean {
    return this.#world.network.reaches(this.#node, this.server.node);
  }
}
