package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/embedded"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
)

// Language packages pair orders and answers by their lines.
func TestEachOrderGetsOneAnswer(t *testing.T) {
	cluster := fakekv.Start(t, fakekv.Options{})
	txns := cluster.Script(fakekv.Match{RPC: frame.RPCArionTxn}, 0, fakekv.Action{Reply: &arion.TxnResponse{Held: true}})
	wipes := cluster.Script(fakekv.Match{RPC: frame.RPCArionWipe}, 0, fakekv.Action{Reply: &arion.WipeResponse{EndSlot: key.SlotCount}})
	a, err := admin.Open(t.Context(), cluster.Metas())
	require.NoError(t, err)
	defer a.Close()
	_, err = a.CreateTable(t.Context(), "users", admin.CreateOptions{Envs: map[string]string{setting.PrimaryKey: "id"}})
	require.NoError(t, err)

	orders := [][2]string{
		{`{"do":"upsert","document":{"id":"YQ==","large":"` + strings.Repeat("AAAA", 20000) + `"}}`, "{}"},
		{`{"do":`, "JSON"},
		{`{"do":"drop"}`, "unknown order"},
		{`{"do":"delete"}`, "primary key"},
		{`{"do":"delete_fields","document":{"id":"YQ=="},"names":["a"]}`, "{}"},
		{`{"do":"drop_fields","names":["a","b"]}`, "{}"},
	}
	var in, out bytes.Buffer
	for _, o := range orders {
		in.WriteString(o[0] + "\n")
	}
	in.WriteString(`{"do":"drop_all"}`) // its writer ended before the line did
	o := followOptions{metas: cluster.Metas(), table: "users"}
	require.NoError(t, o.write(t.Context(), &in, &out))
	answers := slices.Collect(strings.Lines(out.String()))
	require.Len(t, answers, len(orders))
	for i, o := range orders {
		require.Contains(t, answers[i], o[1])
	}
	require.Equal(t, []int{2, 2}, []int{txns.Hits(), wipes.Hits()})
}

func TestWriterEndsOnASignal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, parent := io.Pipe()
		defer parent.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		require.NoError(t, (&followOptions{stdin: true}).run(ctx, in, io.Discard))
	})
}

// Language packages each start one, wait for READY, read the directory, and close the input at their end.
func TestFollowersShareACopyAndEndWithTheirParents(t *testing.T) {
	memnet.Run(t, func(t *testing.T, n *memnet.Network) {
		cluster := fakekv.Start(t, fakekv.Options{Listen: n.Listen})
		cluster.CreateTable("users", 2)
		changes := cluster.Feed("users", setting.ModelRecords)
		o := followOptions{metas: cluster.Metas(), table: "users", dir: t.TempDir(), stdin: true, options: []client.Option{client.WithDialer(n.Dial)}}
		for _, city := range []string{"Turin", "Oslo"} {
			changes.Put("ada", "city", city)
			time.Sleep(time.Millisecond)
			in, parent := io.Pipe()
			printed, out := io.Pipe()
			ended := make(chan error)
			go func() { ended <- o.run(t.Context(), in, out) }()
			defer func() { require.NoError(t, errors.Join(parent.Close(), <-ended)) }()

			line, _ := bufio.NewReader(printed).ReadString('\n')
			require.Regexp(t, "^READY users", line)
			r, err := embedded.OpenReadOnly(o.dir)
			require.NoError(t, err)
			got, _ := r.Get([]byte("ada"), []byte("city"))
			require.Equal(t, city, string(got))
		}
		byHand := o
		byHand.stdin = false
		var out bytes.Buffer
		require.ErrorIs(t, byHand.run(t.Context(), nil, &out), embedded.ErrLocked)
		require.Zero(t, out.Len())
	})
}
