//go:build !static

package native

// The system's shared RocksDB brings its compression libraries along.

// #cgo LDFLAGS: -lrocksdb
// #cgo linux LDFLAGS: -ldl -lpthread
import "C"
