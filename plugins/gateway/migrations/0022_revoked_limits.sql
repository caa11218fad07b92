-- The limits of a key that an import has revoked, with the administrator's edits. A later import may bring the key back.
-- `limits` stays what LiteLLM had.
ALTER TABLE gateway.imported ADD COLUMN revoked_limits jsonb;
