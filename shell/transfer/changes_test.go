package transfer

import (
	"encoding/json"
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/key"
)

// The members that docs/reference/changes.md names. Absent and empty differ for a consumer.
func TestLinesOfChanges(t *testing.T) {
	noon := time.Date(2030, 1, 1, 13, 0, 0, 0, time.FixedZone("", 3600))
	const noonText, absent = `"2030-01-01T12:00:00Z"`, ""
	for name, tc := range map[string]struct {
		change client.Change
		want   map[string]string
	}{
		"empty value in slot 0": {client.Change{Kind: client.ChangePut, Key: []byte{0, 0, 7}, Written: noon, Stamp: noon},
			map[string]string{"value": `{"utf8":""}`, "slot": "0", "written": noonText, "stamp": absent, "expires": absent, "origin": absent}},
		"delete": {client.Change{Kind: client.ChangeDelete, HashKey: []byte{0xff}},
			map[string]string{"hash_key": `{"b64":"/w=="}`, "value": absent}},
		"duplicated": {client.Change{Kind: client.ChangePut, Origin: math.MaxUint64, Stamp: noon, Expires: noon},
			map[string]string{"origin": `"ffffffffffffffff"`, "stamp": noonText, "expires": noonText}},
		"bins": {client.Change{Kind: client.ChangePut, Bins: []client.Bin{{Name: "n", Type: 3, Value: []byte("x")}}},
			map[string]string{"bins": `[{"name":"n","type":3,"value":{"utf8":"x"}}]`, "value": absent}},
		"drop": {client.Change{Kind: client.ChangeDrop, Key: []byte("users"), Slots: key.AllSlots},
			map[string]string{"set": `"users"`, "slot": absent}},
		"identity": {client.Change{Kind: client.ChangePut, Key: []byte{1, 2, 3}, Group: 1<<63 + 1, Version: 7, Place: 2, Existed: true, Ends: true},
			map[string]string{"change": `"put"`, "slot": "258", "slots": absent, "group": `"8000000000000001"`, "version": "7", "place": "2", "existed": "true", "ends": "true"}},
		"wipe of one shard": {client.Change{Kind: client.ChangeWipe, Slots: key.Slots{From: 0, To: 256}, Wipe: client.Wipe{SortKey: []byte("s")}},
			map[string]string{"change": `"wipe"`, "slots": `{"from":0,"to":256}`, "wipe": `{"sort_key":{"utf8":"s"}}`}},
		"wipe of all": {client.Change{Kind: client.ChangeWipe, Wipe: client.Wipe{All: true}},
			map[string]string{"wipe": `{"all":true}`}},
		"wipe of some": {client.Change{Kind: client.ChangeWipe, Wipe: client.Wipe{Prefix: []byte("a"), Spare: []byte("ab"), Before: noon}},
			map[string]string{"wipe": `{"prefix":{"utf8":"a"},"spare":{"utf8":"ab"},"before":` + noonText + `}`}},
	} {
		line, err := ChangeLine(&tc.change)
		require.NoError(t, err)
		var got map[string]json.RawMessage
		require.NoError(t, json.Unmarshal(line, &got))
		for member, want := range tc.want {
			assert.Equal(t, want, string(got[member]), "%s: %s", name, member)
		}
	}
}
