//go:build !static

package rocks

// The system's shared RocksDB brings its compression libraries along.

// #cgo LDFLAGS: -lrocksdb
// #cgo linux LDFLAGS: -ldl -lpthread
import "C"
