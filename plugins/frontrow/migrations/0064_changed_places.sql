-- Counts the changes of an event's seats and of its areas' names. A seat's position is valid for one layout.
ALTER TABLE frontrow.events ADD COLUMN layout integer NOT NULL DEFAULT 0;

-- The organiser has entered this capacity for the performance, so it does not follow the seat plan.
ALTER TABLE frontrow.areas ADD COLUMN has_own_capacity boolean NOT NULL DEFAULT false;

-- A place that leaves its performance keeps its row, without an event. Ended orders still show its name, and no
-- release can sell it, because a claim only gets places of its own event.
ALTER TABLE frontrow.seats ALTER COLUMN event_id DROP NOT NULL;
ALTER TABLE frontrow.areas ALTER COLUMN event_id DROP NOT NULL;
