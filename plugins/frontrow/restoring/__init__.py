"""What FrontRow keeps through the restore of a dump: SQL that the host runs before FrontRow starts.

`numbers` has the used numbers of invoices, `sales` the refunded tickets with their money, and `accounts` the ended
access of staff. A later version applies the facts that this one has found, so their names and members are stored data.
"""

from typing import Final

from plugins.frontrow.restoring.accounts import CHANGED_ACCOUNTS, REMOVED_ACCOUNTS
from plugins.frontrow.restoring.numbers import INVOICE_SERIES, USED_NUMBERS
from plugins.frontrow.restoring.sales import REFUNDED_SALES

# The numbers come before the sales, whose documents fill some of the gaps again.
LASTING_FACTS: Final = (INVOICE_SERIES, USED_NUMBERS, REFUNDED_SALES, REMOVED_ACCOUNTS, CHANGED_ACCOUNTS)
