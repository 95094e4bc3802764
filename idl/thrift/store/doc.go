// Package store is the Go code of idl/thrift/store.thrift, as the Thrift compiler generates it.
package store
