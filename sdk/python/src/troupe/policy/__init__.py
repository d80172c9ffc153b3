"""Policies: what clients may do with the entities of a kind."""
