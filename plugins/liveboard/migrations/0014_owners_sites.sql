ALTER TABLE liveboard.sites
    -- Whether the board's owner has written under the site. NULL is unknown: a plugin's site, or one of an earlier release.
    ADD COLUMN of_owner boolean;
