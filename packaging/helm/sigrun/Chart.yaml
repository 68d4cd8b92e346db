apiVersion: v2
name: sigrun
description: In-memory database for Valkey and Redis clients
type: application
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.30.0-0" # for the sleep action of preStop
keywords: [valkey, redis, cache, database]
