package rocks

// #include <stdlib.h>
// #include "native/src/shim.h"
import "C"

import (
	"errors"
	"fmt"
	"strings"
	"unsafe"

	"github.com/arionkv/arion/replica/engine"
)

var (
	errCancelled = errors.New("compaction cancelled")
	errNoFile    = errors.New("a file is missing")
	errOther     = errors.New("rocksdb")
)

// marks are the errors behind the codes of shim.h.
var marks = map[int32]error{
	C.ARION_ERROR:      errOther,
	C.ARION_CORRUPTION: engine.ErrCorruption,
	C.ARION_NO_SPACE:   engine.ErrNoSpace,
	C.ARION_NO_FILE:    errNoFile,
	C.ARION_TOO_MUCH:   engine.ErrTooMuch,
	C.ARION_CANCELLED:  errCancelled,
	C.ARION_CLOSED:     engine.ErrClosed,
}

// lacksSpace reports whether a message contains libc's text for ENOSPC or EDQUOT. RocksDB has no status code for an
// exceeded quota, and drops the code for a full disk when it reports a failure to write its OPTIONS file.
func lacksSpace(text string) bool {
	text = strings.ToLower(text)
	return strings.Contains(text, "no space left on device") || strings.Contains(text, "quota exceeded")
}

func markOf(code int32, text string) error {
	if code == C.ARION_ERROR && lacksSpace(text) {
		return engine.ErrNoSpace
	}
	return marks[code]
}

// take converts a result into an error that wraps one of marks, and frees its text. It must be
// called exactly once for each result that may be a failure. ARION_NOT_FOUND and ARION_TOO_SMALL
// have no text and give nil, so callers check those codes themselves.
func take(op, dir string, r C.arion_result) error {
	if r.err == nil {
		return nil
	}
	defer C.free(unsafe.Pointer(r.err))
	text := C.GoString(r.err)
	return fmt.Errorf("%s %s: %w: %s", op, dir, markOf(int32(r.code), text), explain(text))
}

// explain adds a likely cause to RocksDB's message. Newer versions can record a key type in the manifest that versions
// up to 9.0 reject as corruption.
func explain(text string) string {
	if !strings.Contains(text, "new-file4 entry") {
		return text
	}
	return text + " (the files may be intact but written by a newer RocksDB than this program uses; open them with " +
		"the packaged program, or with a build linked against the newer RocksDB)"
}

func (s *store) take(op string, r C.arion_result) error { return s.classify(take(op, s.dir, r)) }

// takeOptions is take for a change of options. Newer versions of RocksDB report an error if they have applied the
// change, but cannot record it in their OPTIONS file. Arion never reads that file, and a compaction that frees a full
// disk must not depend on writing it.
func (s *store) takeOptions(op string, r C.arion_result) error {
	if err := take(op, s.dir, r); err != nil && !strings.Contains(err.Error(), "Unable to persist options") {
		return s.classify(err)
	}
	return nil
}
