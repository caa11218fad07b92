#!/usr/bin/env node
// Serves Prisma's query engine to LiteLLM. No package registry has the engine's program, but npm has its WebAssembly
// build. That build takes queries as JSON, so this translates the GraphQL of Prisma's Python client.
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { text } from "node:stream/consumers";

if (process.argv.includes("--version")) {
  process.stdout.write("query-engine wasm\n");
  process.exit(0);
}
const require = createRequire(import.meta.url);
const { parse, valueFromASTUntyped } = require("graphql");
const { Pool } = require("pg");
const { PrismaPg } = require("@prisma/adapter-pg");
const { bindAdapter } = require("@prisma/driver-adapter-utils");

const build = "./node_modules/@prisma/client/runtime/query_engine_bg.postgresql";
const runtime = require(`${build}.js`);
const code = readFileSync(new URL(`${build}.wasm`, import.meta.url));
runtime.__wbg_set_wasm((await WebAssembly.instantiate(code, { "./query_engine_bg.js": runtime })).instance.exports);
const schema = readFileSync(process.env.PRISMA_DML_PATH, "utf8");
const datamodel = schema.replace("generator client {", '$&\npreviewFeatures = ["driverAdapters"]');
const adapter = bindAdapter(new PrismaPg(new Pool({ connectionString: process.env.ENGINE_DATABASE_URL })));
const options = { datamodel, env: {}, logQueries: false, logLevel: "error", configDir: ".", engineProtocol: "json" };
const engine = new runtime.QueryEngine(options, () => {}, adapter);
await engine.connect("{}");
const jsonColumns = new Set(Array.from(schema.matchAll(/^\s*(\w+)\s+Json\b/gm), (found) => found[1]));

function queryOf(field) {
  const given = field.arguments.map((each) => [each.name.value, valueFromASTUntyped(each.value)]);
  const selected = (field.selectionSet?.selections ?? []).map((each) => [
    each.name.value,
    each.selectionSet ? queryOf(each) : true,
  ]);
  return { arguments: Object.fromEntries(given), selection: Object.fromEntries(selected) };
}

function requestOf({ query }) {
  const [field] = parse(query).definitions[0].selectionSet.selections;
  const [action, modelName] = field.name.value.split(/(?=LiteLLM_)/);
  return { action, modelName, query: queryOf(field) };
}

const tagged = (name, value) => (jsonColumns.has(name) && typeof value === "string" ? { $type: "Json", value } : value);
const untagged = (_, value) => (value?.$type ? value.value : value);

async function answer(request) {
  const body = await text(request);
  const [, kind, id, ending] = request.url.split("/");
  if (request.method === "GET") return '{"status": "ok"}';
  if (kind === "transaction") {
    return ending ? engine[`${ending}Transaction`](id, "{}") : engine.startTransaction(body, "{}");
  }
  const given = JSON.parse(body);
  const sent = given.batch ? { batch: given.batch.map(requestOf), transaction: {} } : requestOf(given);
  const got = await engine.query(JSON.stringify(sent, tagged), "{}", request.headers["x-transaction-id"]);
  const result = JSON.parse(got, untagged);
  return JSON.stringify(result.data ? { data: { result: Object.values(result.data)[0] } } : result);
}

createServer((request, response) =>
  answer(request).then(
    (body) => response.end(body),
    (error) => response.writeHead(500).end(String(error)),
  ),
).listen(Number(process.argv[process.argv.indexOf("-p") + 1]), "127.0.0.1");
