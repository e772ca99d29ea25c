/**
 * `docs/workers.md` as a reader uses it: its files beside the packed package, checked and built by wrangler, and run in
 * workerd over a primary and a replica that has stopped replaying.
 */

import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import process from "node:process";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ROOT, run } from "../../../scripts/step.ts";
import { type Cluster, startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";
import { freePort } from "../../support/cluster/place.ts";
import { installPacked, type PackedProject } from "../packed.ts";
import { addDeployedRules } from "../../system/workerd/deployed/mod.ts";
import { COMPATIBILITY_DATE, startWorkerd, type Workerd } from "../../system/workerd/workerd.ts";
import { blocksIn } from "./blocks.ts";
import { commandsIn, responseOf, shell } from "./shell.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const PAGE = "docs/workers.md";
const SIZES = "docs/runtimes.md";
/** How far the stated size may be from the true one. */
const SIZE_TOLERANCE_RATIO = 0.1;

const [opening, install, ...named] = blocksIn(PAGE);
/** Each further block is a file, and begins with its name. */
const files = new Map(named.map(({ text, where }) => {
  const [, name] = /^(?:\/\/|--) (\S+\.\w+)\n/.exec(text) ?? [];
  if (name === undefined) throw new Error(`${where} does not begin with the name of its file`);
  return [name, text];
}));

/** Files that the page's standalone examples need. */
const SUPPORT_FILES = {
  "src/opening.ts": opening?.text ?? "",
  "src/elsewhere.d.ts": `
    declare namespace Cloudflare {
      interface Env {
        HYPERDRIVE: Hyperdrive;
        DATABASE_URL: string;
        POOL: DurableObjectNamespace<import("../pool/worker").HoldfastPool>;
      }
    }`,
  "events.json": JSON.stringify({
    name: "events",
    compatibility_date: COMPATIBILITY_DATE,
    compatibility_flags: ["nodejs_compat"],
    vars: { DATABASE_URL: "postgres://app:secret@db-a/shop" },
  }),
  "src/shared-events.js": `
    import events from "./events";
    export class Events {
      fetch() { return events.fetch(); }
    }
    export default { fetch: (request, env) => env.Events.getByName("all").fetch(request) };`,
  "workflow.json": JSON.stringify({
    name: "reminders",
    main: "src/workflow.js",
    compatibility_date: COMPATIBILITY_DATE,
    compatibility_flags: ["nodejs_compat"],
    workflows: [{ name: "reminder", binding: "REMINDER", class_name: "Repeated" }],
    queues: {
      producers: [{ queue: "jobs", binding: "JOBS" }],
      consumers: [{ queue: "jobs", max_batch_size: 1 }],
    },
    durable_objects: { bindings: [{ name: "HOLDFAST", class_name: "HoldfastCoordinator" }] },
    migrations: [{ tag: "v1", new_sqlite_classes: ["HoldfastCoordinator"] }],
    hyperdrive: [["PRIMARY", "db-a"], ["REPLICA", "db-b"]].map(([binding, host]) => (
      { binding, id: host, localConnectionString: `postgres://app:secret@${host}/shop` }
    )),
  }),
  "src/workflow.js": `
    import { sessionPerRequest } from "holdfast";
    import { db } from "./db";
    import { Reminder } from "./reminder";
    export { HoldfastCoordinator } from "./worker";
    const failed = new Set();
    export class Repeated extends Reminder {
      async run(event, step) {
        const failOnce = (name, work) => step.do(name, { retries: { limit: 1, delay: 1 } }, async () => {
          const value = await work();
          if (failed.has(name)) return value;
          failed.add(name);
          throw new Error("after the write");
        });
        await super.run(event, { do: failOnce });
        await step.sleep("wait", "1 second");
        await failOnce("mark", async () => {
          await db.query("update notes set text = 'overdue' where text = 'call back'");
        });
      }
    }
    export default sessionPerRequest(db, {
      async fetch(request, { REMINDER, JOBS }) {
        if (request.url.endsWith("/send")) return await JOBS.send("queued").then(() => new Response());
        const instance = await (request.url.endsWith("/start") ? REMINDER.create({ id: "a" }) : REMINDER.get("a"));
        return Response.json(await instance.status());
      },
      async queue({ messages: [message] }) {
        await db.tokens.prepare();
        const options = { ${commandsIn(PAGE, /^idempotencyKey/)[0]} };
        await db.query("insert into notes (text) values ($1)", [message.body], options);
        if (message.attempts === 1) message.retry();
        else await db.query("update notes set text = 'repeated' where text = $1", [message.body]);
      },
    });`,
  "src/excerpts.js": `
    import { durableObject } from "holdfast/cloudflare";
    import { notes } from "./db";
    import { orm } from "./opening";
    export { Notebook } from "./notebook";
    export { HoldfastCoordinator as HOLDFAST } from "./worker";
    export default {
      async fetch(request, env) {
        const notebook = env.Notebook.getByName("one");
        const { pathname } = new URL(request.url);
        if (pathname === "/store") return Response.json(await durableObject(env.HOLDFAST).snapshot());
        if (pathname === "/opening") return Response.json(await orm.$count(notes));
        return Response.json(await (pathname === "/add" ? notebook.addAndCount("more") : notebook.count()));
      },
    };`,
};

describe.skipIf(missing)(`${PAGE} ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let project: PackedProject;
  let hyperdrives: { readonly PRIMARY: string; readonly REPLICA: string };
  /** The output of `wrangler deploy --dry-run`. */
  let built: string;

  beforeAll(async () => {
    process.env["WRANGLER_SEND_METRICS"] = "false";
    process.env["WRANGLER_HIDE_BANNER"] = "true";
    process.env["CLOUDFLARE_CF_FETCH_ENABLED"] = "false";
    const packages = /^npm install (.*)\n$/.exec(install?.text ?? "")?.[1]?.split(" ") ?? [];
    project = await installPacked(packages);
    cluster = await startCluster({ replicas: 1, user: "app", database: "shop" });
    await cluster.primary.migrate(files.get("schema.sql") ?? "");
    await cluster.waitCaughtUp();
    await cluster.replicas[0]?.query("select pg_wal_replay_pause()");
    const [a, b] = cluster.nodes.map(({ port }) => `@127.0.0.1:${port}/`);
    hyperdrives = {
      PRIMARY: `postgres://app:secret${a}shop`,
      REPLICA: `postgres://app:secret${b}shop`,
    };
    for (const [name, text] of [...files, ...Object.entries(SUPPORT_FILES)]) {
      const file = join(project.folder, name);
      mkdirSync(dirname(file), { recursive: true });
      writeFileSync(file, text.replace("@db-a/", a ?? "").replace("@db-b/", b ?? ""));
    }
    built = await succeed("wrangler", "deploy", "--dry-run", "--outdir", ".built");
    for (const main of ["src/worker.ts", "src/workflow.js", "src/events.ts", "pool/worker.ts"]) {
      addDeployedRules(join(project.folder, main));
    }
  }, 240_000);

  afterAll(async () => {
    project?.[Symbol.dispose]();
    await cluster?.stop();
  });

  async function succeed(command: string, ...args: string[]): Promise<string> {
    const { code, stdout, stderr } = await run(command, args, project.folder);
    expect(code, `${command} ${args.join(" ")}\n${stdout}${stderr}`).toBe(0);
    return `${stdout}${stderr}`;
  }

  async function notesOnPrimary(): Promise<number> {
    return (await cluster.primary.query("select from notes")).length;
  }

  test("wrangler builds the application without a warning, at the stated size", () => {
    expect(built).not.toContain("WARNING");
    const page = readFileSync(join(ROOT, SIZES), "utf8").replaceAll("\n", " ");
    const stated = /\*\*(\d+) KiB, or (\d+) KiB with gzip\*\*/.exec(page);
    const measured = /Total Upload: ([\d.]+) KiB \/ gzip: ([\d.]+) KiB/.exec(built);
    for (const at of [1, 2]) {
      const off = Math.abs(Number(stated?.[at]) / Number(measured?.[at]) - 1);
      expect(off, `${SIZES} says ${stated?.[0]}; wrangler says ${measured?.[0]}`)
        .toBeLessThanOrEqual(SIZE_TOLERANCE_RATIO);
    }
  });

  test("every file type-checks against the types that wrangler generates", async () => {
    await succeed("wrangler", "types");
    expect(await succeed("tsc")).toBe("");
  });

  test("the page's own test passes", async () => {
    const before = await notesOnPrimary();
    expect(await succeed("vitest", "run")).toMatch(/Tests +1 passed/);
    expect(await notesOnPrimary()).toBe(before + 1);
  });

  test("wrangler dev serves the application", async () => {
    const [command] = commandsIn(PAGE, /^npx wrangler dev/);
    const port = await freePort();
    // The project's wrangler is a link, which npx does not find.
    const line = `${command.replace("npx ", "")} --port ${port} --inspector-port 0`;
    await using server = shell(line, project.folder);
    expect((await responseOf(server, `http://localhost:${port}`)).status).toBe(200);
  });

  test("the Worker with a pool object reuses its connections across requests", async () => {
    writeFileSync(join(project.folder, "pool/.dev.vars"), `DATABASE_URL=${hyperdrives.PRIMARY}`);
    const port = await freePort();
    const line = `wrangler dev --config pool/wrangler.jsonc --port ${port} --inspector-port 0`;
    await using server = shell(line, project.folder);
    const backends = new Set<string>();
    for (let request = 0; request < 10; request++) {
      const body = await (await responseOf(server, `http://localhost:${port}`)).text();
      expect(JSON.parse(body)).toEqual([{ pg_backend_pid: expect.any(Number) }]);
      backends.add(body);
    }
    expect(backends.size, "an object has five connections").toBeLessThanOrEqual(5);
  });

  test("the Workflow adds one note although each step runs twice", async () => {
    const before = await notesOnPrimary();
    const port = await freePort();
    const line = `wrangler dev --config workflow.json --port ${port} --inspector-port 0`;
    await using server = shell(line, project.folder);
    let status = await (await responseOf(server, `http://localhost:${port}/start`)).text();
    await until(async () => {
      status = await (await responseOf(server, `http://localhost:${port}`)).text();
      return /"(complete|errored)"/.test(status);
    }, { what: "the Workflow to end" });
    expect(JSON.parse(status)).toMatchObject({ status: "complete" });
    expect(await notesOnPrimary()).toBe(before + 1);
    expect(await cluster.primary.query("select from notes where text = 'overdue'")).toHaveLength(1);
  });

  test("a message that arrives twice adds one note", async () => {
    const port = await freePort();
    const line = `wrangler dev --config workflow.json --port ${port} --inspector-port 0`;
    await using server = shell(line, project.folder);
    await responseOf(server, `http://localhost:${port}/send`);
    const repeated = () => cluster.primary.query("select from notes where text = 'repeated'");
    await until(async () => (await repeated()).length > 0, { what: "the second delivery" });
    expect(await repeated()).toHaveLength(1);
  });

  test("the built Worker reads from the replica, and a bookmark cookie shows the visitor's write", async () => {
    const text = readFileSync(join(project.folder, ".built/worker.js"), "utf8");
    await using place = await startWorkerd({
      // startWorkerd binds a class by the name of its export.
      entry: { text: text.replace(" as HoldfastCoordinator", " as HOLDFAST") },
      objects: ["HOLDFAST"],
      hyperdrives,
    });
    const read = async (cookie: string): Promise<unknown[]> =>
      await (await place.fetch("/", { headers: { cookie } })).json() as unknown[];
    const written = await place.fetch("/", { method: "POST", body: "mine" });
    const [cookie = ""] = written.headers.get("set-cookie")?.split(";") ?? [];
    await until(async () => (await read("")).length === 0, { what: "a read from the replica" });
    expect(await read(cookie)).toContainEqual(await written.json());
    await place.scheduled("*/5 * * * *");
    expect(place.takeLogs()).toEqual([]);
  });

  test(
    "server-sent events pass notifications on, outlast a lost connection, and end with the visitor",
    async () => {
      const port = await freePort();
      const line =
        `wrangler dev src/events.ts --config events.json --port ${port} --inspector-port 0`;
      await using server = shell(line, project.folder);
      const response = await responseOf(server, `http://localhost:${port}`);
      expect(response.headers.get("content-type")).toBe("text/event-stream");
      const events = response.body!.pipeThrough(new TextDecoderStream()).getReader();
      const next = async (): Promise<string | undefined> => {
        const { value } = await events.read();
        return value === ":\n\n" ? await next() : value;
      };
      const listeners = "from pg_stat_activity where query ilike 'listen%'";

      expect(await next()).toBe("event: refresh\ndata:\n\n");
      await cluster.primary.query("select pg_notify('notes', $1)", ["one\n\ndata: two"]);
      expect(await next()).toBe('data: "one\\n\\ndata: two"\n\n');
      expect(await cluster.primary.query(`select pg_terminate_backend(pid) ${listeners}`))
        .toHaveLength(1);
      expect(await next()).toBe("event: refresh\ndata:\n\n");

      const [listener] = await cluster.primary.query(`select pid ${listeners}`);
      await events.cancel();
      const isOpen = () =>
        cluster.primary.query("select from pg_stat_activity where pid = $1", [listener?.["pid"]]);
      await until(async () => (await isOpen()).length === 0, {
        what: "the connection to close",
        timeoutMs: 50_000,
      });
    },
    120_000,
  );

  test("in a Durable Object, the streams of server-sent events share one connection", async () => {
    await using place = await startWorkerd({
      entry: pathToFileURL(join(project.folder, "src/shared-events.js")),
      objects: ["Events"],
      bindings: { DATABASE_URL: hyperdrives.PRIMARY },
    });
    const streams = await Promise.all([1, 2, 3].map(() => place.fetch("/")));
    await cluster.primary.query("select pg_notify('notes', 'for all')");
    expect(await cluster.primary.query("select from pg_stat_activity where query ilike 'listen%'"))
      .toHaveLength(1);
    for (const { body } of streams) {
      let text = "";
      for await (const chunk of body!.pipeThrough(new TextDecoderStream())) {
        text += chunk;
        if (text.includes("for all")) break;
      }
      expect(text).toContain('data: "for all"');
    }
  });

  describe("the excerpts", () => {
    let place: Workerd;
    beforeAll(async () => {
      place = await startWorkerd({
        entry: pathToFileURL(join(project.folder, "src/excerpts.js")),
        objects: ["HOLDFAST", "Notebook"],
        hyperdrives: { ...hyperdrives, HYPERDRIVE: hyperdrives.PRIMARY },
      });
    });
    afterAll(() => place?.dispose());

    const getJson = async (path: string): Promise<unknown> =>
      await (await place.fetch(path)).json();

    test("the opening lines serve concurrent requests without a wrapper", async () => {
      const count = await notesOnPrimary();
      expect(await Promise.all([getJson("/opening"), getJson("/opening")])).toEqual([count, count]);
      expect(place.takeLogs()).toEqual([]);
    });

    test("the Durable Object reads from the replica, and a session sees its own writes", async () => {
      await until(async () => await getJson("/count") === 0, { what: "a read from the replica" });
      const before = await notesOnPrimary();
      expect([await getJson("/add"), await getJson("/add")]).toEqual([before + 1, before + 2]);
      expect(place.takeLogs()).toEqual([]);
    });

    // A broken store fails no call, so only this test would detect it.
    test("the coordinator stores the state of both endpoints", async () => {
      let snapshot = "";
      await until(async () => {
        await getJson("/count");
        snapshot = JSON.stringify(await getJson("/store"));
        return snapshot.includes('"db1"') && snapshot.includes('"db2"');
      }, { what: "both endpoints in the store", detail: () => snapshot });
      expect(place.takeLogs()).toEqual([]);
    });
  });
});
