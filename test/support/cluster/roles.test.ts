import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ask } from "./admin.ts";
import { type Cluster, failoverGrants, startCluster, whyNoCluster } from "./mod.ts";

describe.skipIf(whyNoCluster() !== undefined)("the role of url()", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0, database: "shop" });
  });
  afterAll(() => cluster?.stop());

  function askByUrl(text: string, database: string = "shop"): Promise<unknown[]> {
    const { username: user, port } = new URL(cluster.primary.url());
    return ask({ port: Number(port), database, user, password: undefined }, text);
  }

  test("has no attribute but LOGIN, and is a member of no role", async () => {
    const rights = await askByUrl(`
      select rolsuper or rolcreaterole or rolcreatedb or rolreplication or rolbypassrls as attribute,
        exists (select from pg_auth_members where member = r.oid) as member
      from pg_roles r where rolname = current_user`);
    expect(rights).toEqual([{ attribute: false, member: false }]);
  });

  test.each(["postgres", "shop"])(
    "writes to the superuser's tables in %s, and creates its own",
    async (database) => {
      await cluster.primary.query("create schema s; create table s.t (id serial)", [], {
        database,
      });
      await askByUrl("create table own as table s.t", database);
      expect(await askByUrl("insert into s.t default values returning id", database))
        .toEqual([{ id: 1 }]);
    },
  );

  test("may reload the configuration only with the grants for a failover", async () => {
    const reload = "select pg_reload_conf() as done";
    await expect(askByUrl(reload)).rejects.toMatchObject({ code: "42501" });
    await cluster.grant(failoverGrants());
    expect(await askByUrl(reload)).toEqual([{ done: true }]);
  });
});
