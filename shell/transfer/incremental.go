package transfer

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"strconv"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/arionkv/arion/shell/warn"
)

// ItemTimes tracks the newest change to each item in DynamoDB's incremental exports. The files have random
// names, so changes are not read in order. All readers of an import share one ItemTimes, and skip older
// changes. The zero value is ready to use.
type ItemTimes struct {
	// Survey, if not nil, is called when the first change is read, and should read all the files once. Without
	// it, an older change is skipped only if it is read after a newer one.
	Survey func()
	newest map[[16]byte]int64 // write time in microseconds, by hash of the item's keys
}

// maxItemTimes is the maximum number of items tracked, which limits an ItemTimes to about 60 MB.
// docs/reference/limits.md documents this limit.
const maxItemTimes = 1_500_000

var errSuperseded = errors.New("the import has a newer change of the item")

// checkNewest records the time of a change, and returns errSuperseded if a later change to the same item is
// known.
func (t *typedJSON) checkNewest(line int64, keys, metadata []byte) error {
	stamp := valueAt(metadata, "WriteTimestampMicros.N")
	if stamp == nil {
		stamp = valueAt(metadata, "WriteTimestampMicros")
	}
	if stamp == nil {
		t.m.warnings.add(line, warn.ChangeWithoutTime.With())
		return nil
	}
	written, err := strconv.ParseInt(string(bytes.Trim(stamp, `"`)), 10, 64)
	if err != nil {
		return fmt.Errorf("WriteTimestampMicros: %.60s is not a whole number", stamp)
	}
	canonical, err := jsontext.AppendFormat(nil, keys, jsontext.ReorderRawObjects(true), jsontext.PreserveRawStrings(false))
	if err != nil {
		return plainJSONError(err)
	}
	times := t.m.ItemTimes
	if times.newest == nil {
		times.newest = map[[16]byte]int64{}
		if times.Survey != nil {
			times.Survey()
		}
	}
	sum := sha256.Sum256(canonical)
	item := [16]byte(sum[:])
	switch newest, known := times.newest[item]; {
	case known && written < newest:
		return errSuperseded
	case known || len(times.newest) < maxItemTimes:
		times.newest[item] = written
	default:
		t.m.warnings.add(0, warn.TooManyItems.With(maxItemTimes))
	}
	return nil
}

// warnOfFullExport warns if an item of a full export is read after an incremental export. Such an item has no
// timestamp, so it may overwrite newer data.
func (t *typedJSON) warnOfFullExport() {
	if len(t.m.ItemTimes.newest) > 0 {
		t.m.warnings.add(0, warn.ExportOrder.With())
	}
}
