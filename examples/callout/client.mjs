// This client of the shop in docs/callout.md places an order as Alice, and then prints her invoices.
// It reads NATS_URL, the file "token" and, in operator mode, NATS_CREDS (the path of sentinel.creds).
// The token function cannot be async. If you fetch tokens, do it ahead of time and return the latest.
import { readFileSync } from "node:fs";
import { connect, credsAuthenticator, tokenAuthenticator } from "@nats-io/transport-node";

let failures = 0; // logins since the last one that succeeded

// The pause is random, and grows while logins fail. Without that, thousands of clients keep each other out after a restart of the server.
/** @returns {number} milliseconds */
function pause() {
  if (failures === 0) {
    return 250 + Math.random() * 500;
  }
  return Math.random() * (failures === 1 ? 300 : 2000 * 2 ** Math.min(failures, 4));
}

/** @returns {string} */
function token() {
  failures++;
  return readFileSync("token", "utf8").trim();
}

const authenticator = [tokenAuthenticator(token)];
if (process.env.NATS_CREDS) {
  authenticator.push(credsAuthenticator(readFileSync(process.env.NATS_CREDS)));
}
const nc = await connect({
  servers: process.env.NATS_URL,
  inboxPrefix: "_INBOX_web.alice",
  authenticator,
  ignoreAuthErrorAbort: true,
  maxReconnectAttempts: -1,
  reconnectDelayHandler: pause,
});
failures = 0;
(async () => {
  for await (const status of nc.status()) {
    if (status.type === "reconnect") {
      failures = 0;
    }
  }
})();
const invoices = nc.subscribe("billing.events.alice.>");
console.log((await nc.request("orders.create", "socks", { timeout: 5000 })).string());
for await (const m of invoices) {
  console.log(m.string());
}
