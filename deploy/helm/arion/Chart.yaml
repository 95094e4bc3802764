apiVersion: v2
name: arion
description: A replicated hash-key/sort-key store
home: https://github.com/arionkv/arion
type: application
version: 0.13.0
appVersion: 0.13.0
