-- An exchanged seat keeps the tax rate of the seat that was invoiced. This is the code of that seat's category.
ALTER TABLE frontrow.order_lines ADD COLUMN taxed_as text;
