"""The shop's kinds, for `troupe dev kinds.py`."""

from orders import Order
from wallets import Wallet

__all__ = ["Order", "Wallet"]
