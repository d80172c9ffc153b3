"""Indexes: their declaration, the rows that a worker computes, and queries."""
