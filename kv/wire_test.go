package kv

import (
	"reflect"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// fillFields gives every field of v another value that is not zero, except for those with the names in skip.
func fillFields(v reflect.Value, next *int, skip ...string) {
	*next++
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if !slices.Contains(skip, v.Type().Field(i).Name) {
				fillFields(v.Field(i), next, skip...)
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillFields(v.Elem(), next, skip...)
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 2, 2))
		fillFields(v.Index(0), next, skip...)
		fillFields(v.Index(1), next, skip...)
	case reflect.Array:
		fillFields(v.Index(0), next, skip...)
	case reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(*next).Convert(v.Type()))
	}
}

func filledQueries() []Query {
	lookup, scan := &Lookup{KeyFrom: 1}, new(Range)
	fillFields(reflect.ValueOf(lookup).Elem(), new(int), "As", "KeyFrom")
	fillFields(reflect.ValueOf(scan).Elem(), new(int), "As", "Where", "Open")
	inspect := new(Inspect)
	fillFields(reflect.ValueOf(inspect).Elem(), new(int), "As")
	find := new(Find)
	fillFields(reflect.ValueOf(find).Elem(), new(int), "As", "Wants", "Where")
	return []Query{lookup, scan, inspect, find, &TxnGet{Key: []byte("key"), ID: 7}}
}

func TestEveryFieldOfAQueryIsSent(t *testing.T) {
	for _, q := range filledQueries() {
		b, err := AppendQuery(nil, q)
		require.NoError(t, err)
		got, err := new(QueryDecoder).Decode(b)
		require.NoError(t, err)
		require.Equal(t, q, got)
		for n := range len(b) {
			_, err = new(QueryDecoder).Decode(b[:n])
			require.ErrorIs(t, err, ErrWire)
		}
	}
}

func TestEveryFieldOfAnOutcomeIsSent(t *testing.T) {
	var sent, got Outcome
	fillFields(reflect.ValueOf(&sent).Elem(), new(int),
		"Status", "Foreign", "Postponed", "Repeated", "Refusal", "Waits", "Next", "Steps", "Surplus")
	sent.Steps = []StepOutcome{{Status: Unmet, Key: []byte("k"), Session: 7, Stamps: Stamps{Version: 3, Identity: []byte("id")}}}
	b := AppendOutcome(nil, &sent)
	require.NoError(t, DecodeOutcome(&got, b))
	require.Equal(t, sent, got)

	// The subcode is the last byte. Without it, the message has the form of earlier releases.
	sent.Operated.Subcode = 0
	require.Equal(t, b[:len(b)-1], AppendOutcome(nil, &sent))
	require.NoError(t, DecodeOutcome(&got, b[:len(b)-1]))
	require.Equal(t, sent, got)
	for n := range len(b) - 1 {
		require.ErrorIs(t, DecodeOutcome(&got, b[:n]), ErrWire)
	}
}

func TestEveryFieldOfARowIsSent(t *testing.T) {
	var sent Row
	fillFields(reflect.ValueOf(&sent).Elem(), new(int))
	b := RowEncoder{}.AppendRecord(nil, sent.Key, &sent.Record)
	got, err := DecodeRows(nil, slices.Concat(b, b))
	require.NoError(t, err)
	require.Equal(t, []Row{sent, sent}, got)
	_, err = DecodeRows(nil, b[:len(b)-1])
	require.ErrorIs(t, err, ErrWire)
}

func FuzzQueryDecoder(f *testing.F) {
	for _, q := range filledQueries() {
		b, err := AppendQuery(nil, q)
		require.NoError(f, err)
		f.Add(b)
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		q, err := new(QueryDecoder).Decode(b)
		if err != nil {
			require.ErrorIs(t, err, ErrWire)
			return
		}
		b, err = AppendQuery(nil, q)
		require.NoError(t, err)
		again, err := new(QueryDecoder).Decode(b)
		require.NoError(t, err)
		require.Equal(t, q, again)
	})
}
