"""The back office of the shop: a Django application on the old tables."""
