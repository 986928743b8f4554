apiVersion: v2
name: sharddb
description: A sharded, replicated SQL database that is compatible with PostgreSQL
type: application
version: 0.1.0
kubeVersion: ">=1.27.0-0"
