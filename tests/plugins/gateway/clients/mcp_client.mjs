// The TypeScript SDK's client: calls the reference server through the gateway, and cancels a call.
import assert from "node:assert/strict";
import { Client } from "@modelcontextprotocol/sdk/client/index.js";
import { StreamableHTTPClientTransport } from "@modelcontextprotocol/sdk/client/streamableHttp.js";

const client = new Client({ name: "test", version: "1" });
const errors = [];
const requestInit = { headers: { authorization: `Bearer ${process.argv[3]}` } };
await client.connect(new StreamableHTTPClientTransport(new URL(process.argv[2]), { requestInit }));
client.onerror = (error) => errors.push(error);
const echo = await client.callTool({ name: "ref_echo", arguments: { message: "hello" } });
assert.match(echo.content[0].text, /^Echo: hello/);
assert.ok((await client.listTools()).tools.some((tool) => tool.name === "ref_echo"));

const stop = new AbortController();
const slow = { name: "ref_trigger-long-running-operation", arguments: { duration: 600, steps: 1200 } };
await assert.rejects(client.callTool(slow, undefined, { signal: stop.signal, onprogress: () => stop.abort() }));
assert.deepEqual(errors, []);
// The stream stays open, so only the notification can end the call. The test ends this process.
process.stdin.resume();
