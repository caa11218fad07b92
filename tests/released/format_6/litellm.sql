-- A stand-in for LiteLLM's database, with a few of its columns. A key's text is `sk-` and its alias.
CREATE TABLE "LiteLLM_UserTable" AS SELECT 'ann' AS user_id, 30 AS max_budget, 1 AS spend;
CREATE TABLE "LiteLLM_TeamTable" AS SELECT 't' AS team_id, 'R&D' AS team_alias, 50 AS max_budget, 4 AS spend;
CREATE TABLE "LiteLLM_VerificationToken" AS
SELECT encode(sha256(('sk-' || key_alias)::bytea), 'hex') AS token, 5 AS max_budget, 2 AS spend, 3 AS total_spend,
       false AS blocked, *
  FROM (VALUES ('app', 't', NULL), ('paused', 't', NULL), ('gone', NULL, NULL), ('personal', NULL, 'ann'))
    AS given (key_alias, team_id, user_id);
