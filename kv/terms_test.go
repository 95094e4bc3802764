package kv

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func FuzzTerms(f *testing.F) {
	for _, terms := range []Terms{
		{ID: NewIDSource().Next(1<<41, time.Hour), TTLs: TTLs{}.Add(0).Add(3600)}, {ID: NamedID("a", 4), TTLs: TTLs{}},
		{Combined: CombinedRequests{}.Add(WriteID{LifeSec: 1, Owner: 3}, []byte("+OK")), MaxAge: time.Second, TTLs: TTLs{}},
	} {
		encoded := AppendTerms(nil, &terms)
		decoded, err := DecodeTerms(encoded)
		require.NoError(f, err)
		require.Equal(f, terms, decoded)
		f.Add(encoded)
		f.Add(encoded[:len(encoded)-1])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		terms, err := DecodeTerms(b)
		if err != nil || len(b) == 0 {
			return
		}
		again, err := DecodeTerms(AppendTerms(nil, &terms))
		require.NoError(t, err)
		require.Equal(t, terms, again)
		put := Put{Expire: 1}
		terms.TTLs.Begin(&put, 1<<41)
		require.NotZero(t, put.Expire, "the record would be permanent")
	})
}
