ALTER TABLE liveboard.sites
    -- The site's client lets the server add a `visibility` to the site, which takes back a deletion for somebody else.
    ADD COLUMN is_shared boolean NOT NULL DEFAULT false;
