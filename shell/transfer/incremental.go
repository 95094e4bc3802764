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
// changes, so a second pass reads only the newest. The zero value is ready to use.
type ItemTimes struct {
	newest map[[16]byte]int64 // write time in microseconds, by hash of the item's keys
}

// maxItemTimes is the maximum number of items tracked, which limits an ItemTimes to about 60 MB.
// docs/reference/limits.md documents this limit.
const maxItemTimes = 1_500_000

var errSuperseded = errors.New("the import has a newer change of the item")

// checkNewest records the time of a change, and returns errSuperseded if a later change to the same item is
// known.
func (t *typedJSON) checkNewest(line int64, keys, metadata []byte) error {
	if t.m.Survey != nil {
		t.m.Survey.hasChanges = true
	}
	stamp := valueAt(metadata, "WriteTimestampMicros.N")
	if stamp == nil {
		stamp = valueAt(metadata, "WriteTimestampMicros")
	}
	if stamp == nil {
		t.m.warnings.add(line, warn.ExportOrder.New("the change has no WriteTimestampMicros, and may replace a newer one"))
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
	}
	sum := sha256.Sum256(canonical)
	item := [16]byte(sum[:])
	switch newest, known := times.newest[item]; {
	case known && written < newest:
		return errSuperseded
	case known || len(times.newest) < maxItemTimes:
		times.newest[item] = written
	default:
		t.m.warnings.add(0, warn.ExportOrder.Newf("the changes of more than %d items cannot be ordered; import "+
			"one export at a time, the oldest first", maxItemTimes))
	}
	return nil
}

// checkFullExport refuses an item of a full export that is read after an incremental export. Such an item has no
// timestamp, so it may overwrite newer data.
func (t *typedJSON) checkFullExport() {
	if t.m.Survey != nil && t.m.Survey.hasChanges {
		t.m.warnings.add(0, warn.ExportOrder.New("a full export follows an incremental one, and would replace newer "+
			"items; import one export at a time, the oldest first"))
	}
}
