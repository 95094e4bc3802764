// Package kv is the language of the store: what a record is, what can be done to
// records, and how that may end. Log entries, the state machine, reads and storage
// speak it, whatever protocol a request came by. A front (front/...) translates
// between a protocol and kv, and nothing below a front knows a protocol.
//
// Of ours it imports only the packages below it.
package kv
