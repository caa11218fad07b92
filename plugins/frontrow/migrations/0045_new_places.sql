-- The seats and areas of a repeated performance that its original lacks, by name. The office points them out.
CREATE TABLE frontrow.new_places (
    event_id bigint PRIMARY KEY REFERENCES frontrow.events ON DELETE CASCADE,
    places text[] NOT NULL
);
