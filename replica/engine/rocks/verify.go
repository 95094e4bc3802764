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

// checkDatabase detects corruption that RocksDB would either miss or abort on when it opens dir.
func checkDatabase(dir string) error { return cmp.Or(checkTables(dir), checkCurrentManifest(dir)) }

// VerifyFile implements engine.Verifier.
func (s *store) VerifyFile(path string) error { return s.classify(VerifyFile(path)) }

// VerifyFile verifies the checksums of a table file or a manifest. Other database files have no checksums, so
// it only checks that they can be read.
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

// Verify checks every block of every table. Iterating with Each is not enough, because it skips filter blocks
// and data that is covered by a range deletion.
func (r *ReadOnly) Verify() error { return r.s.take("verify", C.arion_verify(r.s.c)) }
