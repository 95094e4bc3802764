package released

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/cluster"
)

// changeTexts has the servers change the case and normal form of the first two planes of Unicode, in the table texts.
func (s *site) changeTexts(c *client.Client) {
	const upper, lower, fold, compose = 56, 57, 58, 59
	const listOfOne = 0x91 // in MessagePack
	var text []byte
	for r := range rune(0x20000) {
		text = append(text, string(r)...)
	}
	table := s.bins(c, "texts")
	for _, change := range []byte{upper, lower, fold, compose} {
		_, err := table.Operate(s.t.Context(), client.BinName("", fmt.Sprint(change)), []bins.Op{
			{Code: bins.OpWrite, Particle: bins.ParticleString, Name: "text", Value: text},
			{Code: bins.OpTextModify, Particle: bins.ParticleBytes, Name: "text", Value: []byte{listOfOne, change}},
		}, client.BinWrite{})
		require.NoError(s.t, err)
	}
}

// requireEqualReplicas compares the three replicas of each shard of a table that nobody writes to.
func (s *site) requireEqualReplicas(c *client.Client, p *cluster.Processes, tableID int) {
	type digest struct{ Shard, Checksum string }
	cluster.Eventually(s.t, waitTimeout, "equal replicas", func() error {
		copies := map[digest]int{}
		for _, name := range p.Replicas() {
			text, err := admin.New(c).RemoteCommand(s.t.Context(), p.Addr(name), "replica.checksum")
			if err != nil {
				return err
			}
			var digests []digest
			require.NoError(s.t, json.Unmarshal([]byte(text), &digests))
			for _, d := range digests {
				if strings.HasPrefix(d.Shard, fmt.Sprint(tableID, ".")) {
					copies[d]++
				}
			}
		}
		require.NotEmpty(s.t, copies)
		for d, count := range copies {
			if count != len(p.Replicas()) || d.Checksum == "" {
				return fmt.Errorf("%w: %v", errDifferent, copies)
			}
		}
		return nil
	})
}
