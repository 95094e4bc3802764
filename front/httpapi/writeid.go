package httpapi

import (
	"context"
	"net/http"
	"strconv"
	"strings"

	"github.com/arionkv/arion/kv"
)

// An Idempotency-Key requires a lookup and an extra row for each write, which doubles the cost of a batch.
// Client libraries can instead number their writes, as the Go client does. The write ID is a query parameter
// and not a header, so that an older server rejects the request instead of ignoring the ID.

// identityJSON holds the information that a client needs to generate write IDs.
type identityJSON struct {
	TableID int32  `json:"table_id"`
	TimeMS  uint64 `json:"time_ms"`
}

// identity responds with the table's ID and the cluster time.
func (r *request) identity(ctx context.Context) error {
	t, err := r.shared().CurrentTable(ctx)
	if err != nil {
		return fromGateway(err)
	}
	writeJSON(r.w, http.StatusOK, identityJSON{TableID: t.ID, TimeMS: r.router.NowMS()})
	return nil
}

// takeWriteID parses the write_id parameter. The retry parameter is validated but has no effect, because the
// server treats every attempt as a possible retry.
func (r *request) takeWriteID() (err error) {
	switch {
	case !r.params.has("write_id") && !r.params.has("retry"):
		return nil
	case r.key != "":
		return errInvalid.because("specify write_id or an %s, not both", idempotencyHeader)
	case r.tableID == 0:
		return errInvalid.because("write_id requires table_id, because applied writes are tracked per table")
	}
	if r.writeIDs, err = parseWriteID(r.params["write_id"]); err != nil {
		return err
	}
	_, err = r.params.flag("retry")
	return err
}

// errIDReused is returned if the outcome stored for a write ID does not match the request.
var errIDReused = errKeyReused.because("this write_id was already used for a different request")

var errWriteID = errInvalid.because("write_id must be four whole numbers, SENDER.SEQUENCE.TIME_MS.SECONDS, "+
	"with at most %d seconds", kv.KeepReceiptSec)

func parseWriteID(text string) (id kv.WriteID, err error) {
	const timeBits = 48 // see kv.WriteID.AppendTo
	var seconds uint64
	numbers := [...]*uint64{&id.Sender, &id.Sequence, &id.SentMS, &seconds}
	parts := strings.Split(text, ".")
	if len(parts) != len(numbers) {
		return id, errWriteID
	}
	for i, part := range parts {
		if *numbers[i], err = strconv.ParseUint(part, 10, 64); err != nil {
			return id, errWriteID
		}
	}
	if id.SentMS>>timeBits != 0 || seconds > kv.KeepReceiptSec {
		return id, errWriteID
	}
	id.LifeSec = uint16(seconds + kv.MaxIDBehindMS/1000)
	return id, nil
}
