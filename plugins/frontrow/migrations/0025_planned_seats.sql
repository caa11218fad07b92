-- How many seats the plan had when the event was created. The audit needs it, because the plan may change later.
ALTER TABLE frontrow.events ADD COLUMN seats_planned integer;
UPDATE frontrow.events SET seats_planned = venue.seats FROM frontrow.venues AS venue WHERE venue.id = venue_id;
