package rocks

// #include "native/src/shim.h"
import "C"

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"

	"github.com/arionkv/arion/replica/engine"
)

var _ engine.Verifier = (*store)(nil)

// checkDatabase finds the damage that RocksDB would overlook, or abort on, when it opens dir.
func checkDatabase(dir string) error { return cmp.Or(checkTables(dir), checkCurrentManifest(dir)) }

// VerifyFile implements engine.Verifier.
func (s *store) VerifyFile(path string) error { return s.classify(VerifyFile(path)) }

// VerifyFile checks a table or a manifest. The other files of a database have no checksums, and are only read.
func VerifyFile(path string) error {
	switch name := filepath.Base(path); {
	case strings.HasPrefix(name, manifestPrefix):
		return checkManifest(path)
	case filepath.Ext(name) != ".sst":
		_, err := os.ReadFile(path)
		return err
	}
	if err := checkFiles(path); err != nil {
		return err
	}
	return take("verify", path, C.arion_verify_table(ptr([]byte(path)), C.size_t(len(path))))
}

// Verify checks every block of every table. Each reads only those that its records need, which
// leaves out filters and what a range deletion covers.
func (r *ReadOnly) Verify() error { return r.s.take("verify", C.arion_verify(r.s.c)) }
