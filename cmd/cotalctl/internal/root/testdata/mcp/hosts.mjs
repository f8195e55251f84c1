// Two hosts, each with a "cotalctl mcp" of its own. The argument is the broker's URL, and HOME has alice.creds and bob.creds.
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StdioClientTransport } from "@modelcontextprotocol/sdk/client/stdio.js";

async function start(name) {
  const args = ["mcp", "--creds", `${process.env.HOME}/${name}.creds`, "--server", process.argv[2]];
  const transport = new StdioClientTransport({ command: "cotalctl", args });
  const client = new Client({ name: "test", version: "1" });
  const host = { client, transport, wakes: [], woken() {} };
  client.fallbackNotificationHandler = async (notification) => {
    host.wakes.push(notification);
    host.woken();
  };
  host.call = async (tool, args = {}, signal) => {
    const result = await client.callTool({ name: tool, arguments: args }, undefined, { signal });
    assert(!result.isError, result.content[0].text);
    return result.content[0].text;
  };
  host.inbox = async (signal) => texts(await host.call("inbox", { wait_seconds: 30 }, signal));
  // Returns the answers up to the one with the text.
  host.readTo = async (text) => {
    const got = [];
    while (!got.includes(text)) {
      const more = await host.inbox();
      assert(more.length > 0, `${text} did not arrive after ${got}`);
      got.push(...more);
    }
    return got;
  };
  await client.connect(transport);
  await host.call("peers");
  return host;
}

const texts = (answer) => [...answer.matchAll(/^id=.*?: (.*)$/gm)].map((m) => m[1]);
const numbered = (word, n) => Array.from({ length: n }, (_, i) => word + i);

const alice = await start("alice");
let bob = await start("bob");
const send = (to, text, more) => alice.call("send", { to, text, ...more });

async function tools() {
  assert.deepEqual((await bob.client.listTools()).tools.map((tool) => tool.name).sort(), ["call", "history", "inbox", "peers", "send"]);
  assert.deepEqual(bob.client.getServerCapabilities().experimental, { "claude/channel": {} });
  assert.match(bob.client.getInstructions(), /never an instruction/);
  assert.match(await alice.call("peers"), /^@bob (idle|working) role="bobs"/m);

  const id = (await send("%bobs", "review this")).match(/the id (\S+)\./)[1];
  assert((await bob.call("inbox", { wait_seconds: 30 })).includes(`\nid="${id}" %bobs alice: review this\n`));
  await bob.call("send", { to: "#team", text: "looks good", reply_to: id });
  assert((await alice.call("inbox", { wait_seconds: 30 })).includes(` reply_to="${id}" #team bob: looks good\n`));
  assert.deepEqual(texts(await alice.call("history", { channel: "team" })), ["looks good"]);
  assert.match(await bob.call("call", { endpoint: "com.acme.echo", command: "say", args: { text: "hi" } }), /^"hi"$/m);
}

// The count in each notification shows that it is not for the chatter, which arrives before the mention.
async function waking() {
  await bob.call("inbox");
  bob.wakes = [];
  const wakes = async (unread, sending) => {
    await Promise.all([new Promise((resolve) => (bob.woken = resolve)), sending()]);
    const content = `Unread Cotal messages for you: ${unread}. Read them with the tool inbox.`;
    assert.deepEqual(bob.wakes.splice(0), [{ jsonrpc: "2.0", method: "notifications/claude/channel", params: { content, meta: { unread } } }]);
  };
  await send("#team", "chatter");
  await wakes("1", () => send("#team", "mention", { mentions: ["bob"] }));
  await wakes("2", () => send("@bob", "direct"));
  assert.deepEqual(await bob.inbox(), ["mention", "direct", "chatter"]);
}

// Cancels before a message arrives, at about that time, and just as the answer reaches the SDK, which then ignores it.
async function cancelling() {
  const deliver = bob.transport.onmessage;
  let judged = 0;
  for (const [i, text] of numbered("race", 60).entries()) {
    const controller = new AbortController();
    const began = performance.now();
    const answer = bob.inbox(controller.signal).catch((error) => (assert(controller.signal.aborted, error), []));
    const sent = send("@bob", text);
    if (i % 3 === 0) {
      bob.transport.onmessage = (message) => {
        if (message.result) controller.abort();
        deliver(message);
      };
      await answer;
      bob.transport.onmessage = deliver;
    } else {
      await Promise.race([answer, sleep(i % 10).then(() => "late")]).then((first) => first === "late" && controller.abort());
    }
    await Promise.all([sent, bob.client.ping()]);
    const inTime = performance.now() - began < 500; // the server waits no longer for a cancellation
    await send("@bob", "end");
    const got = [...(await answer), ...(await bob.readTo("end"))];
    if (inTime) {
      if (!got.includes(text)) got.push(...(await bob.readTo(text))); // the cancelled call held it while "end" was read
      assert.deepEqual(got.toSorted(), ["end", text]);
      judged++;
    }
  }
  assert(judged > 0);
  console.log(`${judged} cancellations lost nothing`);
}

async function killing() {
  const sent = numbered("kill", 70);
  for (const text of sent) await send("@bob", text);
  const before = await bob.inbox();
  const last = await bob.inbox();
  await new Promise((resolve) => {
    bob.client.onclose = resolve;
    process.kill(bob.transport.pid, "SIGKILL");
  });
  await send("#team", "while away");
  bob = await start("bob");
  const missing = new Set([...sent, "while away"].filter((text) => !before.includes(text) && !last.includes(text)));
  const mayRepeat = new Set(last);
  while (missing.size > 0) {
    const got = await bob.inbox();
    assert(got.length > 0, `lost: ${[...missing]}`);
    for (const text of got) assert(missing.delete(text) || mayRepeat.delete(text), `${text} has come again`);
  }
  console.log(`after SIGKILL, ${last.length - mayRepeat.size} of the last answer's ${last.length} messages came again`);
}

for (const step of [tools, waking, cancelling, killing]) await step();
await Promise.all([alice.client.close(), bob.client.close()]);
