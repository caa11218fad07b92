-- Whether somebody has entered the category's tax rate. Earlier releases do not set it, so a rate above 0 counts too.
-- They asked for the rate when they published a performance.
ALTER TABLE frontrow.tiers ADD COLUMN has_tax_rate boolean NOT NULL DEFAULT false;
UPDATE frontrow.tiers SET has_tax_rate = true WHERE event_id IN (SELECT id FROM frontrow.events WHERE state <> 'draft');

-- How the desk pays a refund. If it is empty, the order's method counts.
ALTER TABLE frontrow.refunds ADD COLUMN paid_by text NOT NULL DEFAULT '';
CREATE INDEX refunds_won_back ON frontrow.refunds (order_id) WHERE paid_by = 'won_back';

-- An erasure may remove a clerk's reason from the audit trail. Everything else in it stays.
DROP TRIGGER operations_are_kept ON frontrow.operations;
CREATE TRIGGER operations_are_kept BEFORE UPDATE OF id, at, actor, action, event_id OR DELETE OR TRUNCATE
    ON frontrow.operations FOR EACH STATEMENT EXECUTE FUNCTION frontrow.refuse_change();
CREATE TRIGGER details_are_kept BEFORE UPDATE ON frontrow.operations
    FOR EACH ROW WHEN (NEW.detail <> OLD.detail - 'reason') EXECUTE FUNCTION frontrow.refuse_change();
