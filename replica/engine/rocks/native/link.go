package native

// The C++ is built for any RocksDB from 7.8 on. The headers of version 10 need C++20. Some builds of
// the library lack type information, so our classes, which derive from its own, have none either.

// #cgo CXXFLAGS: -std=c++20 -fno-rtti -O2 -g1 -Wall -Wextra
// #cgo darwin,arm64 CPPFLAGS: -I/opt/homebrew/include
// #cgo darwin,arm64 LDFLAGS: -L/opt/homebrew/lib
// #cgo darwin,amd64 freebsd CPPFLAGS: -I/usr/local/include
// #cgo darwin,amd64 freebsd LDFLAGS: -L/usr/local/lib
import "C"
