package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/embedded"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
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
		{`{"do":"drop"}`, "unknown operation"},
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

// The orders differ by one word and in how much they delete.
func TestWhatEachOrderDrops(t *testing.T) {
	cluster := fakekv.Start(t, fakekv.Options{})
	rules := make(chan kv.WipeRule, 1)
	cluster.Script(fakekv.Match{RPC: frame.RPCArionWipe}, 0, fakekv.Action{Answer: func(_ *fakekv.Node, args []byte) frame.Message {
		var q arion.WipeRequest
		assert.NoError(t, frame.Decode(args, &q))
		rule, _ := kv.DecodeWipeRule(q.Rule)
		rules <- rule
		return &arion.WipeResponse{EndSlot: key.SlotCount}
	}})
	in, parent := io.Pipe()
	printed, out := io.Pipe()
	ended, answers := make(chan error), bufio.NewReader(printed)
	go func() { ended <- (&followOptions{metas: cluster.Metas(), table: "users"}).write(t.Context(), in, out) }()
	ask := func(order string) string {
		fmt.Fprintln(parent, order)
		line, _ := answers.ReadString('\n')
		return line
	}
	require.Contains(t, ask(`{"do":"drop_all"}`), "table not found", "the process goes on, and connects again")

	a, err := admin.Open(t.Context(), cluster.Metas())
	require.NoError(t, err)
	defer a.Close()
	_, err = a.CreateTable(t.Context(), "users", admin.CreateOptions{Partitions: 2, Envs: map[string]string{setting.PrimaryKey: "id"}})
	require.NoError(t, err)
	for do, want := range map[string]string{"drop_fields": "id idea job", "drop_prefixes": "id job", "drop_all": ""} {
		require.Equal(t, "{}\n", ask(`{"do":"`+do+`","names":["i"]}`))
		rule := <-rules
		left := slices.DeleteFunc([]string{"i", "id", "idea", "job"}, func(name string) bool { return rule.Matches([]byte(name), 1) })
		require.Equal(t, want, strings.Join(left, " "), do)
	}
	require.Equal(t, "{}\n", ask(`{"do":"drop_prefixes","names":[]}`))
	require.Empty(t, rules, "no prefixes are not all of them")

	require.NoError(t, printed.Close())
	fmt.Fprintln(parent, "{}")
	require.ErrorIs(t, <-ended, io.ErrClosedPipe, "nobody is left to read answers")
}

func TestFollowerThatIsStoppedBeforeItIsReadySaysNothing(t *testing.T) {
	memnet.Run(t, func(t *testing.T, n *memnet.Network) {
		cluster := fakekv.Start(t, fakekv.Options{Listen: n.Listen})
		cluster.CreateTable("users", 2)
		cluster.Script(fakekv.Match{RPC: frame.RPCArionChanges}, 0, fakekv.Action{Silence: true})
		o := followOptions{metas: cluster.Metas(), table: "users", dir: t.TempDir(), options: []client.Option{client.WithDialer(n.Dial)}}
		ctx, signal := context.WithCancel(t.Context())
		time.AfterFunc(time.Second, signal)
		var out strings.Builder
		require.NoError(t, o.run(ctx, nil, &out))

		o.startTimeout = time.Second
		require.ErrorContains(t, o.run(t.Context(), nil, &out), "not caught up after 1s", "the first has released the directory")
		require.Empty(t, out.String())
	})
}

// Following is retried every second. An outage must not put the same line into the log that often,
// nor anything on the standard output, which the parent process parses.
func TestLogOfAFollowerDuringAnOutage(t *testing.T) {
	stderr, err := os.Create(filepath.Join(t.TempDir(), "stderr"))
	require.NoError(t, err)
	defer stderr.Close()
	defer func(old *os.File) { os.Stderr = old }(os.Stderr)
	os.Stderr = stderr

	memnet.Run(t, func(t *testing.T, n *memnet.Network) {
		cluster := fakekv.Start(t, fakekv.Options{Nodes: 1, Listen: n.Listen})
		cluster.CreateTable("users", 2)
		cluster.Script(fakekv.Match{RPC: frame.RPCArionChanges}, 0, fakekv.Action{Error: "ERR_ACL_DENY"})
		o := followOptions{metas: cluster.Metas(), table: "users", dir: t.TempDir(), startTimeout: 5500 * time.Millisecond,
			options: []client.Option{client.WithDialer(n.Dial)}}
		var out strings.Builder
		require.ErrorIs(t, o.run(t.Context(), nil, &out), client.ErrDenied)
		require.Empty(t, out.String())
	})

	logged, err := os.ReadFile(stderr.Name())
	require.NoError(t, err)
	require.Regexp(t,
		"^error while following the table's changes, will retry: .*access denied.*\ncatching up with users: 0 records.*\n$",
		string(logged))
}
