package wire

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
)

// ownAnswers are commands in text that Arion answers by itself: they tell of the server.
var ownAnswers = map[string]bool{
	"build": true, "node": true, "partition-generation": true, "peers-generation": true, "peers-clear-std": true, "features": true,
	"service-clear-std": true, "services": true, "cluster-name": true, "release": true, "edition": true, "version": true, "cluster-stable:": true,
	"rack-ids": true, "racks:": true, "roster:namespace=test": true, "feature-key": true, "sets/test/few": true,
	"sindex-stat:namespace=test;indexname=few_i": true, "sindex-exists:ns=test;indexname=few_i": true, "sindex-stat:ns=test;indexname=few_i": true,
}

// aerospikeFrame is a line of the recording.
type aerospikeFrame struct{ Op, Dir, Text, Hex string }

// TestRecordedAerospike plays what clients sent to a real Aerospike server, and compares
// the answers.
func TestRecordedAerospike(t *testing.T) {
	c := cluster.Start(t, cluster.Options{Replicas: 1})
	a := admin.New(cluster.Connect(t, c.Metas()))
	_, err := a.CreateTable(context.Background(), "test", admin.CreateOptions{
		Replicas: 1, Envs: map[string]string{setting.ModelName: "bins", "default_ttl": "2592000"},
	})
	require.NoError(t, err)
	require.NoError(t, a.WaitReady(context.Background(), "test"))
	conn := DialAerospike(t, c.Addr("replica1"))

	text, err := os.ReadFile("testdata/aerospike.jsonl")
	require.NoError(t, err)
	var request aerospikeFrame
	var replies []aerospikeFrame
	played := 0
	play := func() {
		if request.Dir != "" {
			conn.play(t, request, replies)
			played++
			switch request.Op {
			case "register udf":
				await(c, conn, "udf-list", "one.lua")
			case "background operation on a set":
				await(c, conn, "query-show", "status=done(ok)")
			case "create index":
				await(c, conn, "sindex/test/few_i", "load_pct=100")
			}
		}
	}
	for _, line := range bytes.Split(bytes.TrimSpace(text), []byte{'\n'}) {
		var f aerospikeFrame
		require.NoError(t, json.Unmarshal(line, &f))
		if f.Dir == "request" {
			play()
			request, replies = f, nil
			continue
		}
		replies = append(replies, f)
	}
	play()
	require.Equal(t, 72, played)
}

func (c *Aerospike) play(t *testing.T, request aerospikeFrame, want []aerospikeFrame) {
	if request.Hex == "" {
		frame := append(aerospike.AppendFrameHeader(nil, aerospike.TypeInfo), request.Text...)
		aerospike.EndFrame(frame, 0)
		c.Send(frame)
		_, got := c.Receive()
		compareInfo(t, want[len(want)-1].Text, string(got))
		return
	}
	frame, err := hex.DecodeString(request.Hex)
	require.NoError(t, err)
	if aerospike.Type(frame[1]) == aerospike.TypeMessage {
		const timeoutOffset = aerospike.FrameHeaderLen + 14
		binary.BigEndian.PutUint32(frame[timeoutOffset:], requestTimeoutMS) // the recorded clients waited a second
	}
	c.Send(frame)
	var wanted, got []byte
	for _, w := range want { // as many frames as the real server has sent
		b, err := hex.DecodeString(w.Hex)
		require.NoError(t, err)
		kind, body := c.Receive()
		require.Equal(t, aerospike.Type(b[1]), kind, request.Op)
		wanted, got = append(wanted, b[aerospike.FrameHeaderLen:]...), append(got, body...)
	}
	if aerospike.Type(frame[1]) == aerospike.TypeAdmin {
		require.Equal(t, wanted[1], got[1], request.Op)
		return
	}
	compareMessages(t, request.Op, wanted, got)
}

func compareInfo(t *testing.T, want, got string) {
	wants, gots := strings.Split(want, "\n"), strings.Split(got, "\n")
	require.Equal(t, len(wants), len(gots))
	for i := range wants {
		command, _, _ := strings.Cut(wants[i], "\t")
		if ownAnswers[command] {
			require.True(t, strings.HasPrefix(gots[i], command+"\t"), gots[i])
			continue
		}
		require.Equal(t, wants[i], gots[i])
	}
}

// compareMessages: an expiry must be there if there was one; when it is depends on the day.
func compareMessages(t *testing.T, op string, wanted, got []byte) {
	for len(wanted) > 0 {
		var w, g aerospike.Message
		var err error
		w, wanted, err = aerospike.ParseMessage(wanted)
		require.NoError(t, err)
		g, got, err = aerospike.ParseMessage(got)
		require.NoError(t, err, op)
		require.Equal(t, w.TTL > 0, g.TTL > 0, op)
		w.TTL, g.TTL = 0, 0
		require.Equal(t, w, g, op)
	}
	require.Empty(t, got, op)
}
