package redis

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/front/redis/script"
	"github.com/arionkv/arion/test/gatetest"
)

func TestNoFetchBringsBackAFlushedScript(t *testing.T) {
	t.Parallel()
	holder := start(t, gatetest.Options{})
	asker := start(t, gatetest.Options{Peers: gatetest.NewLinks(t)})
	all := []string{holder.Listen(holder.port, gatetest.Server)}
	reachable := all
	asker.front.o.Peers = func() []string { return slices.Clone(reachable) }
	here, there := &asker.front.scripts, &holder.front.scripts
	source := []byte("return 70")
	load := func(to *scriptGenerations) {
		_, err := there.add(to, source)
		require.NoError(t, err)
	}
	found := func() bool { return here.find(t.Context(), script.Digest(source)) != nil }

	load(&there.loaded)
	require.True(t, found())
	before := here.lastFlush()
	reachable = nil
	here.flush(t.Context())
	reachable = all
	require.False(t, found(), "the holder has missed the flush")

	here.addFetched(source, before)
	require.False(t, found(), "the flush has overtaken an answer")
	load(&there.relayed)
	require.False(t, found(), "the flush has overtaken a relayed call")

	here.flush(t.Context())
	load(&there.loaded)
	require.True(t, found(), "it was loaded after the flush")
}

func TestWhichFlushesAServerHasMissed(t *testing.T) {
	var h flushHistory
	h.add(scriptFlush{1, time.Unix(10, 0)})
	h.add(scriptFlush{2, time.Unix(20, 0)})
	require.True(t, h.hasMissed(scriptFlush{3, time.Unix(30, 0)}))
	require.False(t, h.hasMissed(scriptFlush{3, time.Unix(15, 0)}), "the server has been empty since")
	require.False(t, h.hasMissed(scriptFlush{1, time.Unix(30, 0)}), "two flushes came in different orders")
	require.False(t, h.hasMissed(scriptFlush{0, time.Unix(30, 0)}), "the other server has only restarted")
}
