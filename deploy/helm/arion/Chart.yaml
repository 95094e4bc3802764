apiVersion: v2
name: arion
description: A replicated hash-key/sort-key store
home: https://github.com/arionkv/arion
type: application
version: 1.3.0
appVersion: 1.3.0
