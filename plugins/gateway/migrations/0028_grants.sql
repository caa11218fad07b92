-- The operator's objects at providers that a key or a team may use, as a JSON list of patterns.
ALTER TABLE gateway.keys ADD COLUMN provider_objects jsonb NOT NULL DEFAULT '[]';
ALTER TABLE gateway.teams ADD COLUMN provider_objects jsonb NOT NULL DEFAULT '[]';

-- Until now, an empty list of tools allowed all. These keys and teams keep the MCP servers of the configuration.
-- The gateway's next start writes those servers into their lists, and empties this table.
CREATE TABLE gateway.tools_to_keep AS
SELECT name AS tenant FROM gateway.keys UNION SELECT 'team:' || name FROM gateway.teams;
