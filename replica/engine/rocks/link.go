package rocks

// RocksDB and what it is built on are linked statically, so that the binary
// needs only libc and libm of the machine it runs on. Debian compiles its RocksDB
// with assertions, so NDEBUG stays undefined here too. readwatch.cc explains
// the two wrapped functions.

// #cgo CXXFLAGS: -std=c++17 -O2 -Wall -Wextra
// #cgo LDFLAGS: -l:librocksdb.a -l:libsnappy.a -l:liblz4.a -l:libzstd.a -l:libbz2.a -l:libz.a
// #cgo LDFLAGS: -Wl,--wrap=_ZN7rocksdb12BlockFetcher17ReadBlockContentsEv
// #cgo LDFLAGS: -Wl,--wrap=_ZN7rocksdb24NewErrorInternalIteratorINS_5SliceEEEPNS_20InternalIteratorBaseIT_EERKNS_6StatusEPNS_5ArenaE
// #cgo LDFLAGS: -static-libstdc++ -static-libgcc -lm -ldl -lpthread
import "C"
