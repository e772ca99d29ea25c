/**
 * The dashboard's entry point. `scripts/dashboard.ts` bundles it into one page, which `holdfast/hono` serves at `/`.
 *
 * @module
 */

import { type JSX, render } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { TokenIdentity } from "../adapters/shared/api-format/operator.ts";
import { createApi, type DashboardApi, messageOf, RequestError } from "./feed/api.ts";
import { forgetToken, keepToken, takeToken } from "./feed/token.ts";
import { Page } from "./view/page.tsx";
import { SignIn } from "./view/sign-in.tsx";

/** The signed-in user, and the API client that has the user's token. */
interface SignedInUser {
  readonly caller: TokenIdentity;
  readonly api: DashboardApi;
}

/** The pause before a sign-in is repeated that the HTTP API has not answered. */
const RETRY_MS = 3_000;

function App(): JSX.Element {
  const [token, setToken] = useState(takeToken);
  const [user, setUser] = useState<SignedInUser>();
  const [problem, setProblem] = useState<string>();
  const signOut = (because?: string): void => {
    forgetToken();
    setToken(undefined);
    setUser(undefined);
    setProblem(because);
  };
  useEffect(() => {
    // Opening a link with another token in this tab changes only the fragment, and does not reload the page.
    const onHash = (): void => {
      if (!location.hash.startsWith("#token=")) return;
      setUser(undefined);
      setToken(takeToken());
    };
    addEventListener("hashchange", onHash);
    return () => removeEventListener("hashchange", onHash);
  }, []);
  useEffect(() => {
    if (token === undefined) return;
    const replaced = new AbortController();
    keepToken(token);
    const attempt = async (): Promise<void> => {
      if (replaced.signal.aborted) return;
      const result = await signIn(token);
      if (replaced.signal.aborted) return;
      if ("refusal" in result) return signOut(result.refusal);
      if ("failure" in result) {
        setProblem(`${result.failure} The page keeps your token, and tries again.`);
        setTimeout(() => void attempt(), RETRY_MS);
        return;
      }
      setProblem(undefined);
      setUser(result);
    };
    void attempt();
    return () => replaced.abort();
  }, [token]);
  const isBusy = token !== undefined && problem === undefined;
  const onToken = (next: string): void => {
    if (next !== token) setProblem(undefined);
    setToken(next);
  };
  return user
    ? <Page caller={user.caller} api={user.api} onSignOut={signOut} />
    : <SignIn problem={problem} isBusy={isBusy} onToken={onToken} />;
}

/** A `refusal` is about the token. A `failure` is not, and may pass. */
async function signIn(
  token: string,
): Promise<SignedInUser | { readonly refusal: string } | { readonly failure: string }> {
  // No header can carry other characters.
  if (!/^[ -~]+$/.test(token)) {
    return {
      refusal:
        "This is no token: it is empty, or has a character that is not ASCII. Copy it again.",
    };
  }
  const api = createApi(token);
  try {
    const caller = await api.sendJson<TokenIdentity>("GET", "whoami");
    return caller.scopes.some((scope) => scope === "stats" || scope === "admin")
      ? { caller, api }
      : { refusal: "This token lacks the stats scope, which the dashboard requires." };
  } catch (error) {
    if (!(error instanceof RequestError && error.isRefusal)) return { failure: messageOf(error) };
    return { refusal: error.status === 401 ? INVALID_TOKEN : error.message };
  }
}

const INVALID_TOKEN =
  "This token is invalid or has expired. Check that you copied the whole token, or request a new one.";

render(<App />, document.body);
