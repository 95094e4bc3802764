// Package store contains the Go code that the Thrift compiler generates from idl/thrift/store.thrift.
package store
