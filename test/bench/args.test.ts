import { describe, expect, test } from "vitest";
import { type BenchCommand, HELP, parse, PARTS } from "../../bench/args.ts";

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
        "slow",
        "edge",
        "worker",
        "cpu",
        "snapshot",
        "startup",
        "workloads",
        "features",
        "round-trips",
        "drop-in",
        "restart",
        "failover",
        "streams",
      ],
    };
    expect(parse([])).toEqual({ kind: "run", options });
  });

  test("--json, --quick and --only set their options", () => {
    const options = { json: true, quick: true, parts: ["core"] };
    expect(parse(["--json", "--quick", "--only", "core"])).toEqual({ kind: "run", options });
  });

  test("repeated --only selects several benchmarks, in the standard order", () => {
    const options = { json: false, quick: false, parts: ["slow", "edge"] };
    expect(parse(["--only", "edge", "--only", "slow"])).toEqual({ kind: "run", options });
  });

  test("--only cold selects the worker benchmark", () => {
    expect(parse(["--only", "cold"])).toMatchObject({ options: { parts: ["worker"] } });
  });

  test("--runtime selects runtimes, and lists them for an unknown name", () => {
    const argv = "--runtime bun --runtime node".split(" ");
    const options = { runtimes: ["Node", "Bun"] };
    expect(parse(argv)).toMatchObject({ options });
    expect(message(parse(["--runtime", "rhino"]))).toContain("node, deno, bun");
  });

  test("--section accepts a known section, and lists the sections for an unknown name", () => {
    expect(parse(["--section", "fsync"])).toMatchObject({ options: { sections: ["fsync"] } });
    expect(message(parse(["--section", "moon"]))).toContain("pgbouncer");
  });

  test("--workload selects a row of the features by its title in lower case", () => {
    const options = { workloads: ["COPY out"] };
    expect(parse(["--workload", "copy out"])).toMatchObject({ options });
  });

  test("the help describes every benchmark", () => {
    for (const part of PARTS) expect(HELP).toContain(`\n  ${part} `);
  });

  test("-h returns the help even with an invalid --only", () => {
    expect(parse(["--only", "nothing", "-h"])).toEqual({ kind: "help" });
  });

  test("an unknown benchmark or flag returns an error that names it", () => {
    expect(message(parse(["--only", "latency"]))).toContain("core, slow");
    expect(message(parse(["--only", "core", "--only", "latency"]))).toContain('"latency"');
    expect(message(parse(["--jason"]))).toContain("--jason");
  });
});
