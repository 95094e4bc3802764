//go:build !static

package native

// The system's shared RocksDB library pulls in its own compression libraries.

// #cgo LDFLAGS: -lrocksdb
// #cgo linux LDFLAGS: -ldl -lpthread
import "C"
