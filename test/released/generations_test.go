package released

import (
	"net"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
)

// deleteDurably deletes a record of the table badges, and returns the result code. The Go client has neither durable
// deletes nor filters.
func (s *site) deleteDurably(name string, filter []byte) uint8 {
	m := aerospike.Message{Info2: aerospike.Info2Write | aerospike.Info2Delete | aerospike.Info2DurableDelete}
	m.AddField(aerospike.FieldNamespace, []byte("badges"))
	m.AddField(aerospike.FieldSet, []byte("people"))
	m.AddField(aerospike.FieldDigest, client.BinName("people", name).Digest)
	if filter != nil {
		m.AddField(aerospike.FieldFilter, filter)
	}
	conn, err := net.Dial("tcp", replicaAddr)
	require.NoError(s.t, err)
	defer conn.Close()
	require.NoError(s.t, conn.SetDeadline(time.Now().Add(waitTimeout)))
	_, err = conn.Write(m.Frame())
	require.NoError(s.t, err)
	body, err := readFrame(conn)
	require.NoError(s.t, err)
	answer, _, err := aerospike.ParseMessage(body)
	require.NoError(s.t, err)
	return answer.Result
}

// putBadge returns the record's new generation.
func (s *site) putBadge(c *client.Client, name, text string) int {
	table, record := s.bins(c, "badges"), client.BinName("people", name)
	write := bins.Op{Code: bins.OpWrite, Particle: bins.ParticleString, Name: "s", Value: []byte(text)}
	_, err := table.Operate(s.t.Context(), record, []bins.Op{write}, client.BinWrite{})
	require.NoError(s.t, err)
	got, err := table.Get(s.t.Context(), record.Set, record.Digest)
	require.NoError(s.t, err)
	return int(got.Generation)
}

// writeGenerations leaves a record that has continued its generation, the kept generation of a deleted record, and a
// delete whose filter was undecided.
func (s *site) writeGenerations(c *client.Client) {
	s.shell("create badges --model bins")
	for _, name := range []string{"returned", "left"} {
		s.putBadge(c, name, "first")
		require.Equal(s.t, aerospike.OK, s.deleteDurably(name, nil))
	}
	s.putBadge(c, "returned", "second")
	s.putBadge(c, "undecided", strings.Repeat("a", 900_000))
	costly := strings.Repeat("$.s.upper() == '' or ", 10) + "$.s != ''"
	require.Equal(s.t, aerospike.Parameter, s.deleteDurably("undecided", textExpression(costly)))
}

// checkGenerations does not depend on the kept generation, which expires a day after the fixture was written.
func (s *site) checkGenerations(c *client.Client) {
	require.Equal(s.t, 4, s.putBadge(c, "returned", "third"))
	require.Equal(s.t, 2, s.putBadge(c, "undecided", "short"))
}
