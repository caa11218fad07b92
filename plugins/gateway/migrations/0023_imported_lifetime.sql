-- LiteLLM's total_spend at the last import, which no reset lowers. NULL if LiteLLM has none.
ALTER TABLE gateway.imported ADD COLUMN lifetime_nano_usd bigint;
