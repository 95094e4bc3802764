package bins_test

import (
	"fmt"

	"github.com/arionkv/arion/kv/bins"
)

// The operations of a request see each other's effects.
func ExampleApply() {
	text := func(code byte, s string) bins.Op {
		return bins.Op{Code: code, Name: "greeting", Particle: bins.ParticleString, Value: []byte(s)}
	}
	ops := []bins.Op{text(bins.OpWrite, "hello"), {Code: bins.OpRead, Name: "greeting"}, text(bins.OpAppend, ", world")}
	stored, results, _ := bins.Apply(nil, ops, bins.Env{})
	fmt.Printf("operation %d read %s\n", results[0].Op, results[0].Value)
	bins.Each(stored, func(name []byte, particle byte, value []byte) {
		fmt.Printf("%s = %s\n", name, bins.AppendJSON(nil, particle, value))
	})
	// Output:
	// operation 1 read hello
	// greeting = "hello, world"
}

// A filter passes a record only if it is known to be true: neither of these passes one without the bin.
func ExampleFilter() {
	const isFive = "\x93\x01\x93\x51\x02\xa1n\x05" // [=, [bin, integer, n], 5]
	equal, _ := bins.NewFilter([]byte(isFive))
	different, _ := bins.NewFilter([]byte("\x92\x12" + isFive))
	for _, name := range []string{"n", "other"} {
		particle, five, _ := bins.ParseJSON([]byte("5"))
		stored, _, _ := bins.Apply(nil, []bins.Op{{Code: bins.OpWrite, Name: name, Particle: particle, Value: five}}, bins.Env{})
		fmt.Println(name, equal.Match(stored, bins.Env{}), different.Match(stored, bins.Env{}))
	}
	// Output:
	// n true false
	// other false false
}
