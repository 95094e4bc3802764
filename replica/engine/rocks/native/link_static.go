//go:build static

package native

// With the build tag "static", RocksDB and its dependencies are linked into the program, which then needs
// only libc and libm. This requires an ELF linker. readwatch.cc explains the two wrapped functions.

// #cgo CPPFLAGS: -DARION_STATIC
// #cgo LDFLAGS: -Wl,--push-state -Wl,-Bstatic -lrocksdb -lsnappy -llz4 -lzstd -lbz2 -lz -Wl,--pop-state
// #cgo LDFLAGS: -Wl,--wrap=_ZN7rocksdb12BlockFetcher17ReadBlockContentsEv
// #cgo LDFLAGS: -Wl,--wrap=_ZN7rocksdb24NewErrorInternalIteratorINS_5SliceEEEPNS_20InternalIteratorBaseIT_EERKNS_6StatusEPNS_5ArenaE
// #cgo LDFLAGS: -static-libstdc++ -static-libgcc -lm -ldl -lpthread
import "C"
