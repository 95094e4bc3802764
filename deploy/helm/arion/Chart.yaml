apiVersion: v2
name: arion
description: A replicated hash-key/sort-key store
home: https://github.com/arionkv/arion
type: application
version: 1.4.0
appVersion: 1.4.0
