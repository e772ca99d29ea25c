import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { createRequire } from "node:module";
import { promisify } from "node:util";
import { expect, test } from "vitest";
import { isWithoutServers, POOLS } from "./pools.ts";

const require = createRequire(import.meta.url);
const session = require("express-session");
const PgSession = require("connect-pg-simple")(session);

interface Visits {
  readonly id: string;
  views?: number;
}

test.skipIf(isWithoutServers).each(POOLS)(
  "connect-pg-simple works over %s",
  async (_name, open) => {
    await using place = await open();
    const { pool, readByReplica } = place;
    const store = new PgSession({ pool, createTableIfMissing: true });
    const withSession = session({ store, secret: "a", resave: false, saveUninitialized: false });
    let id = "";
    const server = createServer((request, response) => {
      withSession(request, response, (error?: Error) => {
        if (error) return response.writeHead(500).end(error.message);
        const { session: own } = request as typeof request & { session: Visits };
        id = own.id;
        if (request.url === "/count") own.views = (own.views ?? 0) + 1;
        return response.end(String(own.views));
      });
    });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    const { port } = server.address() as AddressInfo;
    let cookie = "";
    const get = async (path: string): Promise<string> => {
      const answer = await fetch(`http://127.0.0.1:${port}${path}`, { headers: { cookie } });
      cookie = answer.headers.getSetCookie()[0]?.split(";")[0] ?? cookie;
      return await answer.text();
    };
    try {
      for (const views of ["1", "2", "3"]) expect(await get("/count")).toBe(views);
      expect(await get("/")).toBe("3");
      // Not by a request: each one updates the session's expiry, so the next read has to avoid a lagging replica.
      await readByReplica("SELECT sess", async () => {
        expect(await promisify(store.get).call(store, id)).toMatchObject({ views: 3 });
      });
    } finally {
      server.close();
      await store.close();
    }
  },
);
