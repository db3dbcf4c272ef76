apiVersion: v2
name: lockstep
description: SQLite replicated by Raft, with rqlite's HTTP API
type: application
version: 0.8.0
# The preStop hook uses the sleep action, because the image has no sleep command.
kubeVersion: ">=1.30.0-0"
keywords: [sqlite, raft, database, rqlite]
