-- Releases up to 0.4.0 could keep spend in Redis. This is how much of each entry there `import-redis-spend` has added
-- to gateway.spent or gateway.holds, so that no run adds it again.
CREATE TABLE gateway.taken_from_redis (entry text PRIMARY KEY, nano_usd bigint NOT NULL);

-- One row. A site that billed in Postgres after its last write to Redis has left that spend behind by its own choice.
CREATE TABLE gateway.last_bill_before_upgrade AS SELECT max(at) AS at FROM gateway.ledger;
