// An OpenID provider for the tests, on loopback: provider.js PORT [REDIRECT_URI]. Each start has new keys.
// With TLS_DIR it speaks HTTPS, with a node's certificate. It ends with its standard input.
import { generateKeyPairSync, randomBytes } from "node:crypto";
import fs from "node:fs";
import http from "node:http";
import https from "node:https";
import Provider from "oidc-provider";

const [port, redirect = "http://127.0.0.1/"] = process.argv.slice(2);
const tls = process.env.TLS_DIR;
const key = (type, options) => generateKeyPairSync(type, options).privateKey.export({ format: "jwk" });

/** A test chooses the algorithm and further claims of an access token. */
const wish = (context) => JSON.parse(context.get("x-token") || "{}");

function resourceServer(context) {
  const { alg = "RS256" } = wish(context);
  const sign = alg === "HS256" ? { alg, key: randomBytes(32) } : { alg };
  return { scope: "sql", audience: "sharddb", accessTokenFormat: "jwt", jwt: { sign } };
}

const provider = new Provider(`${tls ? "https" : "http"}://127.0.0.1:${port}`, {
  jwks: { keys: [key("rsa", { modulusLength: 2048 }), key("ec", { namedCurve: "P-256" }), key("ed25519")] },
  clients: [
    {
      client_id: "ann",
      client_secret: "secret",
      grant_types: ["client_credentials"],
      response_types: [],
      redirect_uris: [],
    },
    { client_id: "public", token_endpoint_auth_method: "none", redirect_uris: [redirect] },
    { client_id: "confidential", client_secret: "a:b+c", redirect_uris: [redirect] },
  ],
  features: {
    clientCredentials: { enabled: true },
    resourceIndicators: { getResourceServerInfo: resourceServer },
    // The built-in pages load fonts from another host.
    devInteractions: { enabled: false },
  },
  renderError: (context, error) => (context.body = error),
  formats: { customizers: { jwt: (context, _, jwt) => void Object.assign(jwt.payload, wish(context).claims) } },
  findAccount: (_, sub) => ({ accountId: sub, claims: () => ({ sub }) }),
});

// The login page believes any name.
provider.use(async (context, next) => {
  if (!context.path.startsWith("/interaction/")) return next();
  const accountId = context.query.account;
  if (!accountId) return (context.body = '<form><label>Account <input name="account"></label></form>');

  const { params } = await provider.interactionDetails(context.req, context.res);
  const grant = new provider.Grant({ accountId, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  const result = { login: { accountId }, consent: { grantId: await grant.save() } };
  context.redirect(await provider.interactionResult(context.req, context.res, result));
});

const server = tls
  ? https.createServer({ key: fs.readFileSync(`${tls}/node.key`), cert: fs.readFileSync(`${tls}/node.crt`) })
  : http.createServer();
server.on("request", provider.callback()).listen(Number(port), "127.0.0.1");
process.stdin.on("end", () => process.exit()).resume();
