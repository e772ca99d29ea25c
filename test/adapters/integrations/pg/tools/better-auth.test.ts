import { betterAuth, type BetterAuthOptions } from "better-auth";
import { getMigrations } from "better-auth/db/migration";
import { expect, test } from "vitest";
import { isWithoutServers, POOLS } from "./pools.ts";

test.skipIf(isWithoutServers).each(POOLS)("Better Auth works over %s", async (_name, open) => {
  await using place = await open();
  const { pool, readByReplica } = place;
  const options = {
    database: pool,
    baseURL: "http://localhost:3000",
    secret: "only this test knows it, and nobody else",
    emailAndPassword: { enabled: true },
    telemetry: { enabled: false },
    logger: { disabled: true },
  } satisfies BetterAuthOptions;
  await (await getMigrations(options)).runMigrations();
  const auth = betterAuth(options);

  const ada = { name: "Ada", email: "ada@example.com", password: "correct horse" };
  const { headers } = await auth.api.signUpEmail({ body: ada, returnHeaders: true });
  const cookie = new Headers({ cookie: headers.getSetCookie()[0]?.split(";")[0] ?? "" });
  expect(await auth.api.getSession({ headers: cookie })).toMatchObject({ user: { name: "Ada" } });
  await expect(auth.api.signUpEmail({ body: ada })).rejects.toMatchObject({ statusCode: 422 });
  const wrong = { email: ada.email, password: "wrong horse" };
  await expect(auth.api.signInEmail({ body: wrong })).rejects.toMatchObject({ statusCode: 401 });

  await readByReplica('from "session"', () => auth.api.getSession({ headers: cookie }));
  await auth.api.signOut({ headers: cookie });
  expect(await auth.api.getSession({ headers: cookie })).toBeNull();
});
