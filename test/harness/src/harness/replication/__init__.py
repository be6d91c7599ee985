"""Replicating servers, the network between them, and clients with models of their data."""
