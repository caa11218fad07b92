-- Who runs each singleton task. `term` is new at each start of the plugin.
CREATE TABLE quartet_tasks.leases (
    plugin text NOT NULL,
    task text NOT NULL,
    term uuid NOT NULL,
    machine text NOT NULL,
    pid integer NOT NULL,
    ends_at timestamptz NOT NULL,
    PRIMARY KEY (plugin, task)
);
