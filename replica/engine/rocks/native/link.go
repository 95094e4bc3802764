package native

// The C++ code supports RocksDB 7.8 and later. The headers of version 10 require C++20. Some builds of the
// library have no RTTI, so our classes, which derive from RocksDB's, are compiled without it too.

// #cgo CXXFLAGS: -std=c++20 -fno-rtti -O2 -g1 -Wall -Wextra
// #cgo darwin,arm64 CPPFLAGS: -I/opt/homebrew/include
// #cgo darwin,arm64 LDFLAGS: -L/opt/homebrew/lib
// #cgo darwin,amd64 freebsd CPPFLAGS: -I/usr/local/include
// #cgo darwin,amd64 freebsd LDFLAGS: -L/usr/local/lib
import "C"
