-- The issuer whose ids name the people in all plugins' tables.
CREATE TABLE quartet_sign_in.site (
    is_only_row boolean PRIMARY KEY DEFAULT true CHECK (is_only_row),
    issuer text NOT NULL
);

-- The exceptions: ids that had data when the site changed its issuer. The new issuer may give them to other people.
CREATE TABLE quartet_sign_in.former_people (
    id text PRIMARY KEY,
    name text NOT NULL,
    issuer text NOT NULL
);
