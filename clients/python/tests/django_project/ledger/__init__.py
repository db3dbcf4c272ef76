"""Accounts and their entries."""
