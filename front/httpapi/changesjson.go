package httpapi

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strconv"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/kv/key"
)

// feedCursor is a decoded change feed cursor. Clients receive it as JSON, encoded in unpadded URL-safe
// base64. Its size grows with the number of shards, so it is sent in the request body instead of the URL.
type feedCursor struct {
	Table  string       `json:"table"`
	Group  string       `json:"group,omitempty"`
	Worker string       `json:"worker,omitempty"`
	Epoch  uint64       `json:"epoch,omitempty"`
	Ranges group.Ranges `json:"ranges"`
	Pace   workerPace   `json:"pace,omitzero"`
}

type progressJSON struct {
	Cursor  *string `json:"cursor"`
	Failure string  `json:"failure"`
}

// keptFailureRunes limits how much of a worker's failure message a poll keeps in memory while it waits. The
// consumer group stores even less.
const keptFailureRunes = 1000

// parseBody parses the optional cursor and failure message from the request body.
func (r *feedRequest) parseBody() error {
	own := feedCursor{Table: r.table, Group: r.params["group"], Worker: r.params["worker"]}
	r.cursor = own
	body, err := r.body()
	if err != nil || len(body) == 0 {
		return err
	}
	var given progressJSON
	if err := cmp.Or(unmarshal(body, &given), rejectNull(body)); err != nil {
		return err
	}
	r.failure = fmt.Sprintf("%.*s", keptFailureRunes, given.Failure)
	if given.Cursor == nil {
		return nil
	}
	var c feedCursor
	decoded, err := base64.RawURLEncoding.DecodeString(*given.Cursor)
	if err != nil || json.Unmarshal(decoded, &c) != nil || c.Ranges.Check() != nil || c.Group == "" && c.Ranges.Of("").SlotCount() != key.SlotCount {
		return errInvalid.because(
			"the cursor is malformed; send it exactly as it was in the last response, or omit it to start a new read")
	}
	if c.Table != own.Table || c.Group != own.Group || c.Worker != own.Worker {
		return errInvalid.because("the cursor belongs to another table, group or worker")
	}
	r.cursor = c
	return nil
}

type changesJSON struct {
	Changes []changeJSON `json:"changes"`
	Cursor  string       `json:"cursor"`
	Until   time.Time    `json:"until,omitzero"`
	Fenced  bool         `json:"fenced,omitempty"`
}

func (r *feedRequest) answer() changesJSON {
	cursor, _ := json.Marshal(r.cursor) // cannot fail: the cursor contains only numbers, strings and bytes
	return changesJSON{Changes: r.changes, Cursor: base64.RawURLEncoding.EncodeToString(cursor)}
}

// timeOfMS converts Unix milliseconds to a UTC time. It returns the zero time for 0.
func timeOfMS(ms uint64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(int64(ms)).UTC()
}

type changeJSON struct {
	ID     string `json:"id"`
	Change string `json:"change"`
	recordJSON
	OldValue       *string         `json:"old_value,omitempty"`
	OldValueBase64 *[]byte         `json:"old_value_base64,omitempty"`
	OldDocument    json.RawMessage `json:"old_document,omitempty"`
	Departed       bool            `json:"departed,omitempty"`
	Existed        bool            `json:"existed"`
	Place          int             `json:"place"`
	Ends           bool            `json:"ends"`
	Written        time.Time       `json:"written"`
	Expires        time.Time       `json:"expires,omitzero"`
	Transaction    string          `json:"transaction,omitempty"`
	Slot           *uint16         `json:"slot,omitempty"`
	Slots          *key.Slots      `json:"slots,omitempty"`
	Wipe           *wipeJSON       `json:"wipe,omitempty"`
	WipeID         string          `json:"wipe_id,omitempty"`
}

type wipeJSON struct {
	All           bool      `json:"all,omitempty"`
	SortKey       *string   `json:"sort_key,omitempty"`
	SortKeyBase64 *[]byte   `json:"sort_key_base64,omitempty"`
	Prefix        *string   `json:"prefix,omitempty"`
	PrefixBase64  *[]byte   `json:"prefix_base64,omitempty"`
	Spare         *string   `json:"spare,omitempty"`
	SpareBase64   *[]byte   `json:"spare_base64,omitempty"`
	Before        time.Time `json:"before,omitzero"`
}

var changeNames = map[feed.Kind]string{feed.Put: "put", feed.Remove: "delete", feed.Expired: "expire", feed.Wipe: "wipe"}

// changeJSONOf converts a change to its JSON form. If the change is a wipe, the result covers only the given
// slots.
func changeJSONOf(c *feed.Change, slots key.Slots, at feed.Position, place int, f form) (out changeJSON, err error) {
	out = changeJSON{Change: changeNames[c.Kind], Existed: c.Existed, Place: place, Ends: c.Ends, Written: timeOfMS(c.TimeMS)}
	out.Version = at.Version
	if c.Kind == feed.Wipe {
		out.ID, out.Slots = feed.ID(at, place, c.Key, slots), &slots
		out.WipeID = feed.ID(at, place, c.Key, c.Slots)
		out.Wipe, err = wipeJSONOf(c, f.base64)
		return out, err
	}
	slot, hashKey, sortKey, err := key.DecodeStored(c.Key)
	out.ID, out.Slot = feed.ID(at, place, c.Key, key.Slots{}), &slot
	out.HashKey, out.HashKeyBase64 = textOrBytes(hashKey, f.base64)
	out.SortKey, out.SortKeyBase64 = textOrBytes(sortKey, f.base64)
	if c.Kind == feed.Put {
		out.setValue(c.Value, f)
	}
	if c.Old != nil {
		var old valueJSON
		old.setValue(c.Old, f)
		out.OldValue, out.OldValueBase64 = old.Value, old.ValueBase64
		out.OldDocument = old.Document
	}
	if c.Expire != 0 {
		out.Expires = time.Unix(key.EpochUnix+int64(c.Expire), 0).UTC()
	}
	if c.Txn.ID != 0 {
		out.Transaction = strconv.FormatUint(c.Txn.ID, 16)
	}
	return out, err
}

func wipeJSONOf(c *feed.Change, asBytes bool) (*wipeJSON, error) {
	rule, err := kv.WipeRuleOf(c)
	w := &wipeJSON{Before: timeOfMS(rule.BeforeMS)}
	switch rule.What {
	case kv.WipeAll:
		w.All = true
	case kv.WipeName:
		w.SortKey, w.SortKeyBase64 = textOrBytes(rule.Name, asBytes)
	case kv.WipePrefix:
		w.Prefix, w.PrefixBase64 = textOrBytes(rule.Name, asBytes)
	}
	if len(rule.Spare) > 0 {
		w.Spare, w.SpareBase64 = textOrBytes(rule.Spare, asBytes)
	}
	return w, err
}
