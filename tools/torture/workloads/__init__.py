"""What clients do, and how it is checked."""

from torture.workloads.append import Append
from torture.workloads.bank import Bank
from torture.workloads.cold import Cold
from torture.workloads.gifts import Gifts
from torture.workloads.indexes import Indexes
from torture.workloads.ledger import Ledger
from torture.workloads.registers import Registers
from torture.workloads.shop import Shop
from torture.workloads.workload import Workload

WORKLOADS: dict[str, type[Workload]] = {
    kind.__name__.lower(): kind for kind in (Append, Bank, Ledger, Cold, Indexes, Shop, Gifts, Registers)
}
