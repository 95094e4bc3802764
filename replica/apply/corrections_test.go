package apply

import (
	"bytes"
	"testing"

	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/test/original"
)

// correctionLogs returns generated operations and filters whose outcome has changed with release.OriginalResults.
// Each one is applied at that level and at the level before it.
func correctionLogs(*testing.T) [][][]byte {
	const perKind = 60
	var log [][]byte
	taken := map[string]int{}
	for n := range uint64(100_000) {
		c := original.Generate(1, n)
		if taken[c.Kind] == perKind || !isCorrected(&c) {
			continue
		}
		taken[c.Kind]++
		create := operateOn("r", 0, encodedOps(append([]bins.Op{{Code: bins.OpDeleteAll}}, c.Record...)...))
		change := operateOn("r", 0, encodedOps(c.Op, bins.Op{Code: bins.OpTouch}))
		change.Filter = c.Filter
		for _, level := range []int32{release.OriginalResults.Level() - 1, release.OriginalResults.Level()} {
			log = append(log, entry(command.Header{StampMS: stampAt(now), Level: level}, create, change))
		}
	}
	return [][][]byte{log}
}

func isCorrected(c *original.Command) bool {
	record, _, _ := bins.Apply(nil, c.Record, bins.Env{})
	outcome := func(env bins.Env) []byte {
		next, results, code := bins.Apply(record, []bins.Op{c.Op}, env)
		filter, _ := bins.NewFilterIn(c.Filter, env)
		if filter != nil && !filter.Match(record, env) {
			return nil
		}
		all := append([]byte{code}, next...)
		for _, r := range results {
			all = append(all, r.Value...)
		}
		return all
	}
	return !bytes.Equal(outcome(bins.Env{}), outcome(bins.Env{Level13: true}))
}

func encodedOps(ops ...bins.Op) (encoded []byte) {
	for _, op := range ops {
		encoded = append(encoded, encodedOp(op.Code, op.Particle, op.Name, string(op.Value))...)
	}
	return encoded
}
