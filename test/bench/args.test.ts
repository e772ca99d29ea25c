import { describe, expect, test } from "vitest";
import { type BenchCommand, parse } from "../../bench/args.ts";

function message(command: BenchCommand): string {
  return command.kind === "wrong" ? command.message : `not wrong but ${command.kind}`;
}

describe("parse()", () => {
  test("no arguments select a full run of every benchmark", () => {
    const options = {
      json: false,
      quick: false,
      parts: [
        "core",
        "throughput",
        "slow",
        "pool",
        "away",
        "fleet",
        "edge",
        "worker",
        "startup",
        "workloads",
        "restart",
        "failover",
        "sessions",
        "requests",
        "streams",
        "http",
      ],
    };
    expect(parse([])).toEqual({ kind: "run", options });
  });

  test("--json, --quick and --only set their options", () => {
    const options = { json: true, quick: true, parts: ["core"] };
    expect(parse(["--json", "--quick", "--only", "core"])).toEqual({ kind: "run", options });
  });

  test("repeated --only selects several benchmarks, in the standard order", () => {
    const options = { json: false, quick: false, parts: ["throughput", "away"] };
    expect(parse(["--only", "away", "--only", "throughput"])).toEqual({ kind: "run", options });
  });

  test("--only cold selects the worker benchmark", () => {
    expect(parse(["--only", "cold"])).toMatchObject({ options: { parts: ["worker"] } });
  });

  test("--runtime, --callers and --workload set filters, and invalid runtimes and counts are rejected", () => {
    const argv = "--runtime bun --runtime node --callers 64 --workload mixed".split(" ");
    const options = { runtimes: ["Node", "Bun"], callers: [64], workloads: ["mixed"] };
    expect(parse(argv)).toMatchObject({ options });
    expect(message(parse(["--runtime", "rhino"]))).toContain("node, deno, bun");
    expect(message(parse(["--callers", "0"]))).toContain("from 1");
  });

  test("--section accepts a known section, and lists the sections for an unknown name", () => {
    expect(parse(["--section", "fsync"])).toMatchObject({ options: { sections: ["fsync"] } });
    expect(message(parse(["--section", "moon"]))).toContain("pgbouncer");
  });

  test("-h returns the help even with an invalid --only", () => {
    expect(parse(["--only", "nothing", "-h"])).toEqual({ kind: "help" });
  });

  test("an unknown benchmark or flag returns an error that names it", () => {
    expect(message(parse(["--only", "latency"]))).toContain("core, throughput");
    expect(message(parse(["--only", "core", "--only", "latency"]))).toContain('"latency"');
    expect(message(parse(["--jason"]))).toContain("--jason");
  });
});
