package gate_test

import (
	"errors"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/test/cluster"
)

// TestDamageMetByGetsThatCameTogether: a leader that cannot read what it stores
// hands over, however many gets found that out at once.
func TestDamageMetByGetsThatCameTogether(t *testing.T) {
	plans := map[string]*faulty.Plan{"replica1": {}, "replica2": {}, "replica3": {}}
	c := cluster.Start(t, cluster.Options{Opener: func(name string) engine.Opener {
		return faulty.Opener{Base: mem.Opener{}, Plan: plans[name]}
	}})
	a := admin.New(c.Connect())
	id, err := a.CreateTable(t.Context(), "t", admin.CreateOptions{Partitions: 2, Replicas: 3, Envs: map[string]string{"storage.shards": "2"}})
	require.NoError(t, err)
	require.NoError(t, a.WaitReady(t.Context(), "t"))
	require.NoError(t, a.Client().Table("t").Set(t.Context(), []byte("h"), []byte("s"), []byte("v")))

	encoded := key.Append(nil, []byte("h"), []byte("s"))
	hash, err := key.HashOf(encoded)
	require.NoError(t, err)
	get := frame.Header{Proto: frame.ProtoTHFT0, AppID: id, PartitionIndex: key.PartitionIndex(hash, 2), PartitionHash: hash, Name: frame.RPCGet}
	get.Reroutes = true // or the gets would be forwarded
	leader := func() string {
		routing, err := a.QueryTable(t.Context(), "t")
		require.NoError(t, err)
		return routing.Partitions[get.PartitionIndex].Leader
	}
	damaged := leader()
	var plan *faulty.Plan
	for name, p := range plans {
		if c.Addr(name) == damaged {
			plan = p
		}
	}
	conn, err := net.Dial("tcp", damaged)
	require.NoError(t, err)
	defer conn.Close()
	c.Eventually("a lease, under which gets are looked up together", func() error {
		if require.Contains(t, burst(t, conn, get, encoded), "ERR_OK"); plan.Calls(faulty.MultiGet) == 0 {
			return errors.New("one by one")
		}
		return nil
	})
	plan.Add(faulty.Fault{Op: faulty.Get, Err: engine.ErrCorruption})
	plan.Add(faulty.Fault{Op: faulty.MultiGet, Err: engine.ErrCorruption})
	require.Contains(t, burst(t, conn, get, encoded), "ERR_INVALID_STATE", "the client is to ask who leads")
	c.Eventually("another leader", func() error {
		if leader() == damaged {
			return errors.New("the damaged replica leads on")
		}
		return nil
	})
	got, err := a.Client().Table("t").Get(t.Context(), []byte("h"), []byte("s"))
	require.NoError(t, err)
	require.Equal(t, "v", string(got))
}

// burst sends gets of one key in one piece and returns all answers as they came.
func burst(t *testing.T, conn net.Conn, h frame.Header, encoded []byte) string {
	const gets = 16
	var out []byte
	for h.Seq = range int32(gets) {
		out = frame.AppendRequest(out, &h, &base.Blob{Data: encoded})
	}
	require.NoError(t, conn.SetDeadline(time.Now().Add(time.Minute)))
	_, err := conn.Write(out)
	require.NoError(t, err)
	buf, have, answered := make([]byte, 64<<10), 0, 0
	for end := 0; answered < gets; {
		size, _, err := frame.ReplySize(h.Proto, buf[end:have])
		require.NoError(t, err)
		if size > 0 && end+size <= have {
			end += size
			answered++
			continue
		}
		n, err := conn.Read(buf[have:])
		require.NoError(t, err)
		have += n
	}
	return string(buf[:have])
}
