package kv_test

import (
	"fmt"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// The leader encodes a write into the log, and every replica decodes it from there.
func ExampleDecoder() {
	put := &kv.Put{Key: key.AppendStored(nil, []byte("alice"), []byte("city")), Value: []byte("Oslo")}
	encoded := put.AppendTo(nil)

	var d kv.Decoder
	w, _ := d.Decode(encoded)
	fmt.Printf("%T of %s\n", w, kv.HashKeyOf(w))
	_, err := d.Decode(encoded[:12])
	fmt.Println(err)
	// Output:
	// *kv.Put of alice
	// malformed write: put of 12 bytes
}
