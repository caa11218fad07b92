-- The account that issued a signature, an encrypted thought or an id, by a digest of that value.
-- `expires_at` is in Unix seconds.
CREATE TABLE gateway.issuers (
    digest text,
    issuer text,
    expires_at double precision NOT NULL,
    PRIMARY KEY (digest, issuer)
);
CREATE INDEX issuers_by_expiry ON gateway.issuers (expires_at);
