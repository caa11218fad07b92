// npm's oidc-provider, which is OpenID Certified, with a plain login form. Its argument is a JSON file with the issuer,
// the client, a key and further settings. Accounts are read from another file at each use, so a test can change them.

import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import Provider from "oidc-provider";

const given = JSON.parse(readFileSync(process.argv[2], "utf8"));
const page = (body) => `<!doctype html><html lang="en"><title>Provider</title><link rel="icon" href="data:,">${body}`;
const LOGIN = '<form method="post"><input name="username" aria-label="Name"><button>Log in</button></form>';

const provider = new Provider(given.issuer, {
  clients: [given.client],
  jwks: { keys: [given.key] },
  cookies: { keys: ["only-for-tests"] },
  claims: { openid: ["sub"], profile: ["name"], email: ["email", "email_verified"], groups: ["groups"] },
  pkce: { required: () => true },
  // A second use of a refresh token ends the whole grant.
  rotateRefreshToken: true,
  findAccount(_context, id) {
    const claims = JSON.parse(readFileSync(given.accounts, "utf8"))[id];
    return claims ? { accountId: id, claims: () => ({ sub: id, ...claims }) } : undefined;
  },
  renderError(context, out) {
    context.body = out;
  },
  features: {
    devInteractions: { enabled: false },
    introspection: { enabled: true },
    revocation: { enabled: true },
    rpInitiatedLogout: {
      enabled: given.hasSignOut,
      logoutSource(context, form) {
        context.body = page(`${form}<button form="op.logoutForm" name="logout" value="yes">Log out</button>`);
      },
    },
  },
  ...given.settings,
});

async function interact(request, response) {
  const { prompt, params, session } = await provider.interactionDetails(request, response);
  if (prompt.name === "consent") {
    const grant = new provider.Grant({ accountId: session.accountId, clientId: params.client_id });
    grant.addOIDCScope(params.scope);
    return provider.interactionFinished(request, response, { consent: { grantId: await grant.save() } });
  }
  if (request.method === "GET") return response.setHeader("content-type", "text/html").end(page(LOGIN));
  const accountId = new URLSearchParams(await text(request)).get("username");
  const result = accountId
    ? { login: { accountId } }
    : { error: "access_denied", error_description: "It was cancelled" };
  return provider.interactionFinished(request, response, result, { mergeWithLastSubmission: false });
}

const serve = provider.callback();
createServer((request, response) => {
  if (!request.url.startsWith("/interaction/")) return serve(request, response);
  return interact(request, response).catch((error) => response.writeHead(400).end(String(error)));
}).listen(given.port, "127.0.0.1", () => process.stdout.write("listening\n"));
