import { execFile } from "node:child_process";
import { get, type IncomingMessage } from "node:http";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { startWorkerd, type Workerd } from "../../../system/workerd/workerd.ts";
import { receive, RECEIVED } from "./bodies.ts";
import { pausedReplica } from "./paused-replica.ts";
import { SEEN, visit } from "./shop.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const path = (name: string): string => fileURLToPath(new URL(name, import.meta.url));

describe.skipIf(missing)(`connect() at module scope, and one wrapper ${missing ?? ""}`, () => {
  const urls = pausedReplica();

  test.each([
    ["node", [], 100],
    ["deno", ["run", "--no-prompt", "--allow-net", "--allow-env"], 200],
    ["bun", [], 300],
  ])("on %s, each of ten concurrent callers gets read-your-writes for its own write only", async (
    runtime,
    flags,
    first,
  ) => {
    const args = [...flags, path("shop-process.ts"), String(first), ...urls()];
    const { stdout } = await promisify(execFile)(
      path(`../../../../node_modules/.bin/${runtime}`),
      args,
    );
    expect(JSON.parse(stdout)).toEqual(Array.from({ length: 10 }, () => SEEN));
  });

  test.each([
    ["node", []],
    ["deno", ["run", "--no-prompt", "--allow-net", "--allow-env", "--allow-read"]],
    ["bun", []],
  ])(
    "on %s, a streamed body sees the write, and any other keeps its length",
    async (runtime, flags) => {
      const { stdout } = await promisify(execFile)(
        path(`../../../../node_modules/.bin/${runtime}`),
        [...flags, path("bodies-process.ts"), ...urls()],
      );
      expect(JSON.parse(stdout)).toEqual(RECEIVED);
    },
  );

  test("in workerd, a streamed body sees the write, and any other keeps its length", async () => {
    const [PRIMARY = "", REPLICA = ""] = urls();
    const entry = new URL("bodies-worker.ts", import.meta.url);
    await using place = await startWorkerd({ entry, bindings: { PRIMARY, REPLICA } });
    const url = await place.mf.ready;
    expect(await receive(url.origin)).toEqual(RECEIVED);
    const { response } = await new Promise<{ response: IncomingMessage }>((resolve, reject) => {
      const socket = { connection: "upgrade", upgrade: "websocket", "sec-websocket-version": "13" };
      const headers = { ...socket, "sec-websocket-key": "dGhlIHNhbXBsZSBub25jZQ==" };
      get(`${url.origin}/socket`, { headers }).on("error", reject).on("upgrade", (given, line) => {
        line.destroy();
        resolve({ response: given });
      });
    });
    expect(response.headers["set-cookie"], "of an upgrade").toHaveLength(1);
  });

  test("on Bun a response that gets the cookie keeps its content type", async () => {
    const args = [path("bun-responses.ts"), ...urls()];
    const { stdout } = await promisify(execFile)(path("../../../../node_modules/.bin/bun"), args);
    const [bare, ...wrapped] = JSON.parse(stdout) as object[];
    expect(wrapped).toEqual([{ ...bare, cookies: 7 }, { ...bare, cookies: 7 }]);
  });

  describe("in workerd", () => {
    let place: Workerd;
    beforeAll(async () => {
      const [PRIMARY = "", REPLICA = ""] = urls();
      const entry = new URL("shop-worker.ts", import.meta.url);
      place = await startWorkerd({ entry, objects: ["Room"], bindings: { PRIMARY, REPLICA } });
    });
    afterAll(() => place?.dispose());

    const pids = async (where: string): Promise<number[]> =>
      await (await place.fetch(where)).json() as number[];

    test("each of ten concurrent callers gets read-your-writes for its own write only", async () => {
      const ids = Array.from({ length: 10 }, (_, n) => 400 + n);
      const seen = await Promise.all(
        ids.map((id) => visit((to, init) => place.fetch(to, init), id)),
      );
      expect(seen).toEqual(ids.map(() => SEEN));
      expect(place.takeLogs()).toEqual([]);
    });

    test("each request has its own connection, shared by the client and all its sessions", async () => {
      const all = await Promise.all(Array.from({ length: 10 }, () => pids("/request")));
      expect(all.map((ofOne) => new Set(ofOne).size)).toEqual(all.map(() => 1));
      expect(new Set(all.flat()).size).toBe(10);
      expect(place.takeLogs()).toEqual([]);
    });

    test("a Durable Object has one connection for all its calls", async () => {
      const seen = { one: new Set<number>(), other: new Set<number>() };
      for (let n = 0; n < 10; n++) {
        for (const [name, own] of Object.entries(seen)) {
          for (const pid of await pids(`/object/${name}`)) own.add(pid);
        }
      }
      expect([seen.one.size, seen.other.size]).toEqual([1, 1]);
      expect(seen.one).not.toEqual(seen.other);
      expect(place.takeLogs()).toEqual([]);
    });
  });
});
