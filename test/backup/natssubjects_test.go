package backup_test

import (
	"bytes"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell"
)

func TestEachNATSSubjectGetsAllChangesWhateverTheirKeys(t *testing.T) {
	f := start(t)
	table := f.create("users", "2")
	require.NoError(t, f.admin.SetEnvs(f.ctx, "users", map[string]string{setting.KeepChanges: "600"}))
	f.fill(table, 4, "value")
	for _, last := range []byte("ab") { // JetStream limits headers to 64 KiB
		require.NoError(t, table.Set(f.ctx, append(bytes.Repeat([]byte("k"), 33000), last), nil, nil))
	}
	broker := serveNATS(t, t.TempDir(), -1)
	defer broker.WaitForShutdown()
	defer broker.Shutdown()
	conn, err := nats.Connect(broker.ClientURL())
	require.NoError(t, err)
	defer conn.Close()
	js, err := jetstream.New(conn)
	require.NoError(t, err)
	stream, err := js.CreateStream(f.ctx, jetstream.StreamConfig{Name: "all", Subjects: []string{"arion.>"}})
	require.NoError(t, err)

	for _, subject := range []string{"arion.one", "arion.two", "arion.one"} {
		words := []string{"changes", "users", "--copy", "--to", broker.ClientURL() + "/" + subject, "-n", "6"}
		require.Zero(t, shell.RunWords(f.ctx, shell.Options{Metas: f.c.Metas(), Timeout: time.Minute}, words))
	}
	info, err := stream.Info(f.ctx, jetstream.WithSubjectFilter("arion.>"))
	require.NoError(t, err)
	require.Equal(t, map[string]uint64{"arion.one": 12, "arion.two": 6}, info.State.Subjects, "each copy is whole")
}
