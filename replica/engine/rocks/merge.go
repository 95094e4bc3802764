package rocks

// #include <stdlib.h>
// #include "native/src/shim.h"
import "C"

import (
	"context"
	"math"
	"time"
	"unsafe"

	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/lsm"
)

// upgradeAge is the age at which a table without a summary is rewritten. The releases that wrote such tables
// also rewrote them at this age, so an upgrade causes no extra load.
const upgradeAge = 24 * time.Hour

// liveTables returns the live tables without their summaries, ordered by level. Level 0 is ordered newest
// first, and the other levels by key.
func (s *store) liveTables() (all []*lsm.Table) {
	var text *C.char
	r := C.arion_list_tables(s.c, &text) //nolint:gocritic // about the code that cgo generates
	for d := takeEncoded(text, r); d.Len() > 0; {
		all = append(all, &lsm.Table{
			Number: d.Uint(), Level: int(d.Uint()), Bytes: d.Uint(),
			Smallest: string(d.Field()), Largest: string(d.Field()),
		})
	}
	return all
}

// listTables returns the live tables with their summaries. The first argument is the result of an earlier call.
// Its elements are reused, so that an unchanged database yields an identical list. The caller must have called
// store.enter.
func (s *store) listTables(known []*lsm.Table, reads uint64) []*lsm.Table {
	byNumber := make(map[uint64]*lsm.Table, len(known))
	for _, t := range known {
		byNumber[t.Number] = t
	}
	var all []*lsm.Table
	fresh := map[uint64]*lsm.Table{}
	for _, t := range s.liveTables() {
		t.ReadsBefore = reads
		old := byNumber[t.Number]
		if old != nil && old.Level == t.Level && (old.Summary != nil || !old.RewriteAt.IsZero()) {
			t = old
		} else {
			fresh[t.Number] = t
		}
		all = append(all, t)
	}
	if len(fresh) > 0 {
		s.describe(fresh)
	}
	return all
}

// describe fills in each table's summary and put count from its properties. If the properties cannot be read,
// the fields stay empty and the next listTables tries again. The error is ignored, because reads and merges
// will report it.
func (s *store) describe(tables map[uint64]*lsm.Table) {
	least := uint64(math.MaxUint64)
	for number := range tables {
		least = min(least, number)
	}
	var text *C.char
	r := C.arion_table_properties(s.c, C.uint64_t(least), &text) //nolint:gocritic // about the code that cgo generates
	if s.take("properties", r) != nil {
		return
	}
	for d := takeEncoded(text, r); d.Len() > 0; {
		t := tables[d.Uint()]
		puts, made := d.Uint(), d.Uint()
		summary := d.Field()
		if t == nil {
			continue
		}
		var err error
		t.Puts = puts
		if t.Summary, err = lsm.ParseSummary(summary); err != nil {
			t.RewriteAt = time.Unix(int64(made), 0).Add(upgradeAge)
		}
	}
}

// takeEncoded copies and frees a buffer allocated by C, and returns a decoder for the copy.
func takeEncoded(text *C.char, r C.arion_result) *cursor.Cursor {
	defer C.free(unsafe.Pointer(text))
	return new(cursor.New(C.GoBytes(unsafe.Pointer(text), C.int(r.n)), engine.ErrCorruption))
}

// merge runs a job on the calling goroutine, and returns the number of bytes written. It returns errCancelled
// soon after ctx is done. The caller must have called store.enter.
func (s *store) merge(ctx context.Context, j *lsm.Job) (uint64, error) {
	f := &cancelFlag{c: C.arion_flag_new()}
	defer f.free()
	defer context.AfterFunc(ctx, f.set)()
	numbers := make([]C.uint64_t, len(j.Inputs))
	for i, t := range j.Inputs {
		numbers[i] = C.uint64_t(t.Number)
	}
	var cuts []byte
	lens := make([]C.uint32_t, len(j.Cuts))
	for i, cut := range j.Cuts {
		cuts, lens[i] = append(cuts, cut...), C.uint32_t(len(cut))
	}
	compress := !j.Incompressible || s.zstd.Load() // zstd can compress data that LZ4 cannot
	r := C.arion_merge(s.c, unsafe.SliceData(numbers), C.size_t(len(numbers)), C.int(j.Level),
		ptr(cuts), unsafe.SliceData(lens), C.size_t(len(lens)), C.uint64_t(s.opener.cfg.TableBytes), flag(compress), C.int(s.opener.mergeNiceness()), f.c)
	return uint64(r.n), s.take("compact", r)
}
