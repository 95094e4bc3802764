package wire

import (
	"testing"

	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
)

// The replies in this file have no fast path, and so measure the decoding field by field.

func BenchmarkDecodeFound(b *testing.B) {
	records := make([]*rrdb.FullData, 100)
	for i := range records {
		records[i] = &rrdb.FullData{HashKey: base.BlobOf(make([]byte, 15)), SortKey: base.BlobOf(make([]byte, 15)), Value: base.BlobOf(make([]byte, 128))}
	}
	body := reply(&rrdb.BatchGetResponse{Data: records})
	b.ReportAllocs()
	for b.Loop() {
		if _, _, err := DecodeFound(body); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkDecodeCheck(b *testing.B) {
	body := reply(&rrdb.CheckAndSetResponse{CheckValueReturned: true, CheckValueExist: true, CheckValue: base.BlobOf(make([]byte, 128))})
	b.ReportAllocs()
	for b.Loop() {
		if _, err := DecodeCheck(body); err != nil {
			b.Fatal(err)
		}
	}
}
