-- An order's page lists who did what to it.
CREATE INDEX operations_of_order ON frontrow.operations ((detail ->> 'order')) WHERE detail ->> 'order' IS NOT NULL;
