"""Gives Django's test runner a cluster other than the configured one."""
