package kv

import (
	"slices"
	"testing"

	"github.com/arionkv/arion/kv/key"
)

func BenchmarkDecode(b *testing.B) {
	hashKey, value := []byte("user"), make([]byte, 100)
	puts := slices.Repeat([]Mutation{{Kind: KindPut, SortKey: []byte("name"), Value: value}}, 20)
	for name, w := range map[string]Write{
		"put":     &Put{Key: key.AppendStored(nil, hashKey, nil), Value: value},
		"20 puts": &Mutate{HashKey: hashKey, Mutations: puts},
	} {
		b.Run(name, func(b *testing.B) {
			var d Decoder
			encoded := w.AppendTo(nil)
			for b.Loop() {
				if _, err := d.Decode(encoded); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

func BenchmarkDecodeRows(b *testing.B) {
	record := Record{Value: make([]byte, 100), Version: 1 << 20, WriteTimeMS: 1 << 40}
	page := slices.Repeat(RowEncoder{}.AppendRecord(nil, []byte("name"), &record), 20)
	rows := make([]Row, 20)
	for b.Loop() {
		if _, err := DecodeRows(rows[:0], page); err != nil {
			b.Fatal(err)
		}
	}
}
