package onebox

import (
	"bufio"
	"context"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/ports"
	"github.com/arionkv/arion/test/skip"
)

// startLimit is generous: the race detector and a busy machine slow elections
// down, and no test decides by it.
const startLimit = 2 * time.Minute

// running is a onebox under test.
type running struct {
	metas string
	stop  context.CancelFunc
	done  chan error
}

func run(t *testing.T, o *Options) *running {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	r := &running{stop: cancel, done: make(chan error, 1)}
	out, in := io.Pipe()
	log := logrus.New()
	log.SetOutput(io.Discard)
	go func() {
		err := Run(ctx, o, config.Default(), log, in)
		in.CloseWithError(io.EOF)
		r.done <- err
	}()
	timer := time.AfterFunc(startLimit, func() { in.CloseWithError(context.DeadlineExceeded) })
	defer timer.Stop()
	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		cancel()
		t.Fatalf("no READY line: %v; onebox: %v", err, <-r.done)
	}
	metas, ok := strings.CutPrefix(strings.TrimSpace(line), "READY ")
	require.True(t, ok, line)
	r.metas = metas
	return r
}

func (r *running) end(t *testing.T) {
	t.Helper()
	r.stop()
	select {
	case err := <-r.done:
		require.NoError(t, err)
	case <-time.After(startLimit):
		t.Fatal("the onebox does not stop")
	}
}

func (r *running) table(t *testing.T, name string) *client.Table {
	t.Helper()
	c, err := client.Open(context.Background(), strings.Split(r.metas, ","))
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c.Table(name)
}

func TestDataSurvivesARestart(t *testing.T) {
	skip.IfShort(t)
	ctx := context.Background()
	o := onFreePorts(t, &Options{
		Dir: t.TempDir(), Metas: 1, Replicas: 3,
		Tables: []Table{{Name: "temp", Partitions: 4}, {Name: "single", Partitions: 2, Replicas: 1}},
	})
	first := run(t, o)
	require.NoError(t, AwaitHealthy(ctx, first.metas, startLimit))
	for _, name := range []string{"temp", "single"} {
		require.NoError(t, first.table(t, name).Set(ctx, []byte("h"), []byte("s"), []byte(name)))
	}
	c, err := client.Open(ctx, strings.Split(first.metas, ","))
	require.NoError(t, err)
	for i, want := range o.tables() {
		made, err := admin.New(c).GetTable(ctx, want.Name)
		require.NoError(t, err)
		require.EqualValues(t, i+1, made.ID, "ids follow the order of the flags")
	}
	temp, err := admin.New(c).GetTable(ctx, "temp")
	require.NoError(t, err)
	require.Equal(t, "0", temp.Envs[setting.RedisDatabase])
	_, err = admin.New(c).DelEnvs(ctx, "temp", setting.RedisDatabase)
	require.NoError(t, err)
	_, err = c.Table("test").Get(ctx, []byte("h"), nil)
	require.ErrorContains(t, err, "the table has the model bins")
	_, err = c.Table("temp").Bins(ctx)
	require.ErrorContains(t, err, "the table has the model records")
	c.Close()
	first.end(t)
	require.ErrorContains(t, AwaitHealthy(ctx, first.metas, 0), "is not ready")

	o.Advertise = "localhost" // the replica servers register under new addresses
	second := run(t, o)
	for _, name := range []string{"temp", "single"} {
		value, err := second.table(t, name).Get(ctx, []byte("h"), []byte("s"))
		require.NoError(t, err)
		require.Equal(t, name, string(value))
	}
	temp, err = admin.New(second.table(t, "temp").Client()).GetTable(ctx, "temp")
	require.NoError(t, err)
	require.NotContains(t, temp.Envs, setting.RedisDatabase, "what a user has removed stays away")
	second.end(t)

	other := *o
	other.Tables = []Table{{Name: "temp", Partitions: 8}}
	err = Run(ctx, &other, config.Default(), quiet(), io.Discard)
	require.ErrorContains(t, err, "table temp: already exists with 4 partitions")
}

func TestStopWhileStarting(t *testing.T) {
	o := onFreePorts(t, &Options{Dir: t.TempDir(), Metas: 1, Replicas: 1})
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	require.NoError(t, Run(ctx, o, config.Default(), quiet(), io.Discard))
}

func quiet() *logrus.Logger {
	log := logrus.New()
	log.SetOutput(io.Discard)
	return log
}

// onFreePorts gives the options ports that are free, with all that derive from
// them.
func onFreePorts(t *testing.T, o *Options) *Options {
	t.Helper()
	o.MetaPort, o.ReplicaPort = ports.Reserve(t, o.Metas), ports.Reserve(t, o.Replicas)
	return o
}

func TestExampleStoreGivesWayWhileItIsEmpty(t *testing.T) {
	ctx := t.Context()
	box := run(t, onFreePorts(t, &Options{Dir: t.TempDir(), Metas: 1, Replicas: 1}))
	defer box.end(t)
	store := box.table(t, exampleStore.Name)
	create := func(keep string) error {
		o := admin.CreateOptions{Replicas: 1, Envs: map[string]string{setting.KeepChanges: keep}}
		_, err := admin.New(store.Client()).CreateTable(ctx, store.Name(), o)
		return err
	}
	require.NoError(t, store.Set(ctx, []byte("h"), nil, nil))
	require.ErrorIs(t, create("3600"), admin.ErrTableExists)
	require.NoError(t, store.Del(ctx, []byte("h"), nil))
	require.NoError(t, create("3600"))
	require.ErrorIs(t, create("60"), admin.ErrTableExists, "a user's own table stays")
}
