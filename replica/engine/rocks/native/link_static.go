//go:build static

package native

// With the tag "static", RocksDB and what it is built on are part of the program, which then needs
// only libc and libm. This takes a linker for ELF. readwatch.cc explains the two wrapped functions.

// #cgo CPPFLAGS: -DARION_STATIC
// #cgo LDFLAGS: -l:librocksdb.a -l:libsnappy.a -l:liblz4.a -l:libzstd.a -l:libbz2.a -l:libz.a
// #cgo LDFLAGS: -Wl,--wrap=_ZN7rocksdb12BlockFetcher17ReadBlockContentsEv
// #cgo LDFLAGS: -Wl,--wrap=_ZN7rocksdb24NewErrorInternalIteratorINS_5SliceEEEPNS_20InternalIteratorBaseIT_EERKNS_6StatusEPNS_5ArenaE
// #cgo LDFLAGS: -static-libstdc++ -static-libgcc -lm -ldl -lpthread
import "C"
