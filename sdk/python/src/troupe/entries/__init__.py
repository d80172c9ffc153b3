"""Tables and logs: collections whose entries are stored outside of the state."""
