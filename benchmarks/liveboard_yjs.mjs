// Hocuspocus with its database extension on Postgres. Arguments: its folder, the database's URL, flushDelay in ms.
import { createRequire } from "node:module";

const [folder, connectionString, flushDelay] = process.argv.slice(2);
const require = createRequire(`${folder}/`);
const { Server } = require("@hocuspocus/server");
const { Database } = require("@hocuspocus/extension-database");
const { Pool } = require("pg");

const pool = new Pool({ connectionString });
await pool.query("CREATE TABLE IF NOT EXISTS yjs_documents (name text PRIMARY KEY, state bytea NOT NULL)");
const database = new Database({
  async fetch({ documentName }) {
    const { rows } = await pool.query("SELECT state FROM yjs_documents WHERE name = $1", [documentName]);
    return rows[0]?.state ?? null;
  },
  async store({ documentName, state }) {
    const upsert = "INSERT INTO yjs_documents VALUES ($1, $2) ON CONFLICT (name) DO UPDATE SET state = $2";
    await pool.query(upsert, [documentName, state]);
  },
});
const server = new Server({
  address: "127.0.0.1",
  port: 0,
  quiet: true,
  flushDelay: Number(flushDelay),
  extensions: [database],
});
await server.listen();
process.stdout.write(`${server.address.port}\n`);
