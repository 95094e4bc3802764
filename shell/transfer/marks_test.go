package transfer

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestMarksComeBackFromEveryFormat(t *testing.T) {
	key := time.UnixMilli(2_000_000_000_123)
	records := []Record{{Permanent: true}, {}, {Expires: time.Unix(2_000_000_000, 0)}, {}, {}, {}}
	for i, own := range []time.Time{{}, key.Add(-time.Hour), key.Add(time.Hour)} {
		records[3+i].SetHashExpiry(HashExpiry{Key: key, Field: own})
	}
	for _, format := range []Format{JSONL, CSV, TSV, Binary} {
		var file bytes.Buffer
		w, err := NewWriter(format, &file, Marks{Permanent: true, Hashes: true}, false)
		require.NoError(t, err)
		for i := range records {
			records[i].HashKey, records[i].SortKey, records[i].Value = []byte("h"), []byte{'a' + byte(i)}, []byte("v")
			require.NoError(t, w.Write(records[i]))
		}
		require.NoError(t, w.End())
		r, err := NewReader(format, &file, Options{})
		require.NoError(t, err)
		for _, want := range records {
			got, err := r.Next()
			require.NoError(t, err, format)
			require.Equal(t, want.JSON(), got.JSON(), format)
		}
		require.Empty(t, r.Warnings(), format)
		require.True(t, ReportOf(r).OwnKeys, format)
	}
}

func TestMarksApplyOnlyToTheExpiryThatTheyExplain(t *testing.T) {
	const (
		header = "hash_key,sort_key,value,expires,permanent,hash_expires,field_expires,base64_columns\n"
		at     = "2033-05-18T03:33:21Z"
		hashAt = "2033-05-18T03:33:20.123Z"
	)
	for name, c := range map[string]struct {
		row             string
		options         Options
		permanent, hash bool
	}{
		"permanent":                 {row: "h,s,v,,true,,", permanent: true},
		"saved by a spreadsheet":    {row: "h,s,v,,TRUE,,", permanent: true},
		"not marked":                {row: "h,s,v,,false,,"},
		"the cell never":            {row: "h,s,v,never,,,"},
		"an expiry was added":       {row: "h,s,v," + at + ",true,,"},
		"--ttl":                     {row: "h,s,v,,true,,", options: Options{TTL: time.Hour}},
		"a mapping flag":            {row: "h,s,v,,true,,", options: Options{HashKey: "hash_key", Document: true}},
		"a hash":                    {row: "h,s,v," + at + ",false," + hashAt + ",", hash: true},
		"rounded by a spreadsheet":  {row: "h,s,v,2033-05-18 03:33:21,,2033-05-18 03:33:20,", hash: true},
		"the expiry was changed":    {row: "h,s,v,2040-01-01,false," + hashAt + ","},
		"the expiry was removed":    {row: "h,s,v,,false," + hashAt + ","},
		"the record is not a field": {row: "h,,v," + at + ",false," + hashAt + ","},
	} {
		r, err := NewReader(CSV, strings.NewReader(header+c.row+",\n"), c.options)
		require.NoError(t, err, name)
		got, err := r.Next()
		require.NoError(t, err, name)
		require.Equal(t, []bool{c.permanent, c.hash}, []bool{got.Permanent, got.Hash != nil}, name)
	}
	for row, cause := range map[string]string{"h,s,v,,maybe,,": "true nor false", "h,s,v,,,soon,": "hash_expires"} {
		r, err := NewReader(CSV, strings.NewReader(header+row+",\n"), Options{})
		require.NoError(t, err)
		_, err = r.Next()
		require.ErrorContains(t, err, cause)
	}
}

func TestColumnsOfOtherTablesAreNoMarks(t *testing.T) {
	const at = "2033-05-18T03:33:20Z"
	file := "hash_key,sort_key,value,expires,permanent,hash_expires\nh,a,v,,yes,soon\nh,b,v,,1,\nh,c,v," + at + ",," + at
	r, err := NewReader(CSV, strings.NewReader(file+"\n"), Options{})
	require.NoError(t, err)
	for range 3 {
		got, err := r.Next()
		require.NoError(t, err)
		require.False(t, got.Permanent)
		require.Nil(t, got.Hash)
	}
	require.Contains(t, r.Warnings(), remark(`the column "permanent" is not imported`))
}
