-- The board's links at its end, if any had been renewed. A restore that brings the board back keeps them.
ALTER TABLE liveboard.ended_rooms ADD COLUMN links jsonb;
