-- What LiteLLM had of a key or a team at the last import, so that the next one takes only the changes.
-- `limits` is empty after an import has revoked the key. LiteLLM counts `nano_usd` until `resets`.
CREATE TABLE gateway.imported (
    source text PRIMARY KEY, tenant text NOT NULL, limits text NOT NULL, nano_usd bigint NOT NULL, resets text NOT NULL
);
