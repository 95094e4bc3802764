package gate

import (
	"testing"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

func TestKeysAreShownAsClientsWriteThem(t *testing.T) {
	stored := func(hashKey string) []byte { return key.AppendStored(nil, []byte(hashKey), []byte("sort")) }
	ordered := func(k string) []byte { return key.AppendOrdered(nil, k) }
	records, natural := key.AppendRow(nil, 7, key.RowRecord), ordered("/c/d")
	key.Flatten(natural)
	for name, tc := range map[string]struct {
		model setting.Model
		operands
		want []string
	}{
		"not decoded":    {},
		"get":            {operands: operands{key: stored("a")}, want: []string{"a"}},
		"no hash key":    {operands: operands{key: stored("")}},
		"no stored key":  {operands: operands{key: []byte{1}}},
		"put":            {operands: operands{write: &kv.Put{Key: stored("a")}}, want: []string{"a"}},
		"wipe":           {operands: operands{write: &kv.Wipe{}}},
		"range":          {operands: operands{query: &kv.Range{Want: kv.Want{HashKey: []byte("a")}}}, want: []string{"a"}},
		"scan":           {operands: operands{query: &kv.Range{}}},
		"sort keys":      {operands: operands{query: &kv.Lookup{Keys: [][]byte{stored("x")}, Want: kv.Want{HashKey: []byte("a")}}}, want: []string{"a"}},
		"batch":          {operands: operands{query: &kv.Lookup{Keys: [][]byte{stored("a"), stored("b")}}}, want: []string{"a", "b"}},
		"digest":         {setting.ModelBins, operands{key: []byte("..digest")}, []string{"digest"}},
		"ordered get":    {setting.ModelOrdered, operands{key: key.AppendOrdered(records, "/a/b")}, []string{"/a/b"}},
		"heartbeat":      {setting.ModelOrdered, operands{key: key.AppendNumbered(nil, 7, key.RowSession, 1)}, nil},
		"ordered lookup": {setting.ModelOrdered, operands{query: &kv.Lookup{Prefix: records, Keys: [][]byte{ordered("/a"), natural}}}, []string{"/a", "/c/d"}},
		"update": {setting.ModelOrdered, operands{write: &kv.Update{Steps: []kv.Step{
			{Act: kv.ActPut, Key: ordered("/a/b")}, {Act: kv.ActOpenSession}, {Act: kv.ActRemove, Key: ordered("c")},
		}}}, []string{"/a/b", "c"}},
	} {
		var got []string
		tc.eachKey(tc.model, func(k []byte) { got = append(got, string(k)) })
		require.Equal(t, tc.want, got, name)
	}
}

func TestLoggedKeys(t *testing.T) {
	require.Equal(t, `ab\x00`, loggedKey(setting.ModelRecords, []byte("ab\x00"), 3))
	require.Equal(t, "/a/...", loggedKey(setting.ModelOrdered, []byte("/a/b"), 3))
	require.Equal(t, "digest:a1f1", loggedKey(setting.ModelBins, []byte{0xa1, 0xf1}, 3))
}

func TestReachInTheAuditLog(t *testing.T) {
	ordered := func(k string) []byte { return key.AppendOrdered(nil, k) }
	deletes := func(texts ...string) logrus.Fields { return logrus.Fields{"deletes": texts} }
	page := (&feed.Change{Kind: feed.Drop, Key: []byte("s"), Slots: key.AllSlots}).AppendTo(nil, 1)
	for i, tc := range []struct {
		operands
		want logrus.Fields
	}{
		{operands{write: &kv.Put{}}, nil},
		{operands{query: &kv.Range{Span: kv.SpanOf([]byte("a"), nil), Want: kv.Want{HashKey: []byte("a")}}}, nil},
		{operands{query: &kv.Find{Index: 7}}, logrus.Fields{"index": uint64(7)}},
		{operands{query: kv.Resume(-7)}, logrus.Fields{"continues_scan": int64(-7)}},
		{operands{write: &kv.Wipe{WipeRule: kv.WipeRule{What: kv.WipeName, Name: []byte("n")}}}, deletes(`sort key "n"`)},
		{operands{write: &kv.Drop{}}, deletes("all records")},
		{operands{write: &kv.Update{Steps: []kv.Step{{Act: kv.ActPut}, {Act: kv.ActRemoveRange, Key: ordered("a"), End: ordered("b")}}}}, deletes(`keys from "a" to "b"`)},
		{operands{write: &kv.Duplicate{Page: page}}, deletes(`set "s"`)},
	} {
		require.Equal(t, tc.want, tc.reach(setting.ModelRecords), "case %d", i)
	}
}
