-- A file's content, so that no statement reads or writes a large file whole. `start` counts bytes.
-- The pieces of a batch's output come before the row of their file, and `last_line` says where the next one begins.
CREATE TABLE gateway.file_pieces (
    file text NOT NULL,
    start bigint NOT NULL,
    last_line integer,
    content bytea NOT NULL,
    PRIMARY KEY (file, start)
);
-- Without compression, Postgres reads a part of a value without reading all that precedes it.
ALTER TABLE gateway.file_pieces ALTER content SET STORAGE EXTERNAL;
ALTER TABLE gateway.batch_results ALTER output SET STORAGE EXTERNAL;

-- Appending nothing unpacks a compressed value.
INSERT INTO gateway.file_pieces (file, start, content) SELECT id, 0, content || ''::bytea FROM gateway.files;
-- A dropped column would keep its space.
UPDATE gateway.files SET content = '';
ALTER TABLE gateway.files DROP content;

CREATE INDEX files_by_expiry ON gateway.files (expires_at);
CREATE INDEX active_batches ON gateway.batches (number)
 WHERE status IN ('validating', 'in_progress', 'finalizing', 'cancelling');
CREATE INDEX batches_by_age ON gateway.batches (made_at);
