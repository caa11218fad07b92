-- A provider stores the edit of a picture under its own request id. The client knows only the gateway's request id.
CREATE TABLE gateway.image_edits (
    tenant text,
    request_id text,
    provider_id text NOT NULL,
    expires_at double precision NOT NULL,
    PRIMARY KEY (tenant, request_id)
);
