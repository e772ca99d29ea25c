import { type ChildProcess, fork } from "node:child_process";
import { once } from "node:events";
import { Agent, request } from "node:http";
import { connect } from "node:net";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { createTokens, parseResponse, type Tokens } from "./fixture.ts";
import type { ForkedServerConfig } from "./served.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const MAX_BODY = 10_000;
const CALLERS = 10_000;
/** The heap growth that is tolerated after all requests have finished. */
const LEFT_OVER_BYTES = 8_000_000;

describe.skipIf(missing)(`hostile requests to a server on Node ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let served: ChildProcess;
  let port: number;
  let tokens: Tokens;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    const made = await createTokens();
    tokens = made.tokens;
    const terms: ForkedServerConfig = {
      url: cluster.primary.url(),
      options: {
        tokens: made.entries,
        limits: { maxBodyBytes: MAX_BODY, bodyTimeoutMs: 500, maxPerSecond: CALLERS * 10 },
      },
    };
    served = fork(fileURLToPath(new URL("served.ts", import.meta.url)), [JSON.stringify(terms)], {
      execArgv: ["--expose-gc"],
    });
    const [message] = await once(served, "message") as [{ port: number }];
    port = message.port;
  });
  afterAll(async () => {
    served?.kill();
    await cluster?.stop();
  });

  /** Writes raw text to the server, and returns the raw response once it is complete or the socket closes. */
  function send(parts: Iterable<string> | AsyncIterable<string>): Promise<string> {
    return new Promise((resolve, reject) => {
      const socket = connect(port, "127.0.0.1");
      let text = "";
      socket.setEncoding("utf8").on("data", (data: string) => {
        text += data;
        if (/\r\n\r\n[^]*\}$/.test(text)) socket.destroy();
      });
      socket.on("close", () => resolve(text)).on("error", (error) => text === "" && reject(error));
      const sending = async (): Promise<void> => {
        for await (const part of parts) {
          if (socket.destroyed) return;
          socket.write(part);
        }
      };
      sending().catch(reject);
    });
  }

  function head(length: string, token = tokens.read, more = ""): string {
    return `POST /query HTTP/1.1\r\nhost: x\r\nauthorization: Bearer ${token}\r\n${more}${length}\r\n\r\n`;
  }

  async function heap(): Promise<number> {
    served.send("memory");
    const [message] = await once(served, "message") as [{ heap: number }];
    return message.heap;
  }

  async function post(body: string): Promise<number> {
    const response = await fetch(`http://127.0.0.1:${port}/query`, {
      method: "POST",
      body,
      headers: { authorization: `Bearer ${tokens.read}` },
    });
    const { status, body: { error } } = await parseResponse(response);
    expect(error?.executed ?? "no").toBe("no");
    return status;
  }

  test("an oversized body gets 413, with Content-Length or with chunked encoding", async () => {
    expect(await send([head(`content-length: ${MAX_BODY + 1}`)])).toContain("HTTP/1.1 413");
    const chunk = `1000\r\n${"x".repeat(4_096)}\r\n`;
    expect(await send([head("transfer-encoding: chunked"), chunk, chunk, chunk]))
      .toContain("HTTP/1.1 413");
  });

  test("an unknown token gets 401 before the body is read", async () => {
    const answer = await send([head("content-length: 5000", "hf_unknown")]);
    expect(answer).toContain("HTTP/1.1 401");
  });

  test("a body that arrives too slowly or never gets 408", async () => {
    async function* dribble(): AsyncGenerator<string> {
      yield head("content-length: 5000");
      for (let i = 0; i < 5_000; i++) {
        yield "x";
        await new Promise((resolve) => setTimeout(resolve, 20));
      }
    }
    expect(await send(dribble())).toContain("HTTP/1.1 408");
    expect(await send([head("content-length: 5000")])).toContain("HTTP/1.1 408");
  });

  test("a body with invalid JSON, deep nesting or invalid fields gets 400", async () => {
    const bodies = [
      "{",
      "\u0000",
      "null",
      "[]",
      '"select 1"',
      "[".repeat(9_000),
      `{"statement":"select 1","params":[${"[".repeat(100)}${"]".repeat(100)}]}`,
      '{"statement":1}',
      '{"statement":"select 1","params":{}}',
      '{"statement":"select 1","intent":"read"}',
      '{"statement":"select 1","__proto__":{"x":1},"x":1}',
      '{"statement":"select 1","timeoutMs":-1}',
      '{"statement":"select \u0000 1"}',
      '{"statement":"select $1","params":["\\u0000"]}',
      '{"statement":"select $1","params":[]}',
    ];
    for (const body of bodies) {
      const name = body.slice(0, 60);
      expect(`${name}: ${await post(body)}`).toBe(`${name}: 400`);
    }
  });

  test("an encoded CRLF in a header or path injects no response header", async () => {
    const more =
      "holdfast-bookmark: hf1.x%0d%0aset-cookie: a=b\r\norigin: https://evil.example\r\n";
    const body = '{"statement":"select 1"}';
    const answer = await send([head(`content-length: ${body.length}`, tokens.read, more), body]);
    expect(answer).toContain("HTTP/1.1 200");
    expect(answer.toLowerCase()).not.toContain("set-cookie");
    expect(answer.toLowerCase()).not.toContain("access-control");
    const inPath = `POST /endpoints/x%0d%0aset-cookie:%20a=b/isolate HTTP/1.1\r\nhost: x\r\n` +
      `authorization: Bearer ${tokens.admin}\r\ncontent-length: 0\r\n\r\n`;
    const answered = await send([inPath]);
    expect(answered).toContain("HTTP/1.1 404");
    expect(answered.split("\r\n\r\n")[0]?.toLowerCase()).not.toContain("set-cookie");
  });

  test("a burst of 10,000 requests gets only 200, 429 or 503, and leaks no memory", async () => {
    // Stay below the listen backlog: beyond it, the operating system resets connections to any server.
    const agent = new Agent({ keepAlive: false, maxSockets: 400 });
    const storm = async (callers: number): Promise<Readonly<Record<string, number>>> => {
      const statuses: Record<string, number> = {};
      await Promise.all(Array.from({ length: callers }, async () => {
        const status = await sendWith(agent, '{"statement":"select 1"}');
        statuses[status] = (statuses[status] ?? 0) + 1;
      }));
      return statuses;
    };
    await storm(CALLERS / 10);
    const before = await heap();
    const { 200: answered = 0, 429: refused = 0, 503: busy = 0, ...others } = await storm(CALLERS);
    expect(others).toEqual({});
    expect(answered).toBeGreaterThan(0);
    expect(answered + refused + busy).toBe(CALLERS);
    expect(await post('{"statement":"select 1"}')).toBe(200);
    expect(await heap() - before).toBeLessThan(LEFT_OVER_BYTES);
    agent.destroy();
  }, 300_000);

  /** Sends a query and returns the HTTP status. */
  function sendWith(agent: Agent, body: string): Promise<number> {
    return new Promise((resolve, reject) => {
      const headers = { authorization: `Bearer ${tokens.read}` };
      const outgoing = request(
        { port, path: "/query", method: "POST", agent, headers },
        (answer) => {
          answer.resume().on("end", () => resolve(answer.statusCode ?? 0)).on("error", reject);
        },
      );
      outgoing.on("error", reject).end(body);
    });
  }
});
