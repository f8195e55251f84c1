// This client of the shop in docs/callout.md places an order as Alice, and then prints her invoices.
// It reads NATS_URL, the file "token" and, in operator mode, NATS_CREDS (the path of sentinel.creds).
// The token function cannot be async. If you fetch tokens, do it ahead of time and return the latest.
import { readFileSync } from "node:fs";
import { connect, credsAuthenticator, tokenAuthenticator } from "@nats-io/transport-node";

const authenticator = [tokenAuthenticator(() => readFileSync("token", "utf8").trim())];
if (process.env.NATS_CREDS) {
  authenticator.push(credsAuthenticator(readFileSync(process.env.NATS_CREDS)));
}
const nc = await connect({
  servers: process.env.NATS_URL,
  inboxPrefix: "_INBOX_web.alice",
  authenticator,
  ignoreAuthErrorAbort: true,
  maxReconnectAttempts: -1,
  reconnectTimeWait: 500,
});
const invoices = nc.subscribe("billing.events.alice.>");
console.log((await nc.request("orders.create", "socks", { timeout: 5000 })).string());
for await (const m of invoices) {
  console.log(m.string());
}
