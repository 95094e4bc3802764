package trust

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/embedded"
)

func TestEmbeddedCopyFollowsTheGrantedParts(t *testing.T) {
	w := newWorld(t, 1)
	regions := []string{"as", "eu", "us"}
	for _, region := range regions {
		require.NoError(t, w.root.Table("temp").Set(t.Context(), []byte(region), nil, []byte(region)))
	}
	dir := t.TempDir()
	login := append(w.ClientOptions(), client.WithCertificate(w.issue(t, "app", false)))
	var reader *embedded.Reader
	open := func(onError func(error)) {
		r, err := embedded.Open(t.Context(), w.Metas(), "temp", dir, embedded.Options{Client: login, OnError: onError})
		require.NoError(t, err)
		t.Cleanup(func() { require.NoError(t, r.Close()) })
		reader = r
	}
	copied := func() (found []string) {
		for _, region := range regions {
			if len(reader.Scan([]byte(region), nil)) > 0 {
				found = append(found, region)
			}
		}
		return found
	}

	w.apply(t, grant("app", "reader", "temp", "eu*"))
	open(nil)
	require.Equal(t, []string{"eu"}, copied())
	require.NoError(t, reader.Close())

	open(func(err error) { t.Errorf("the same parts need no new copy: %v", err) })
	require.NoError(t, reader.Close())

	w.apply(t, grant("app", "reader", "temp", "us*"),
		acl.Change{Do: acl.DoRevoke, User: "app", Role: "reader", Tables: "temp", Part: "eu*"})
	open(nil)
	require.Equal(t, []string{"us"}, copied(), "the parts have changed while the reader was away")

	w.apply(t, grant("app", "reader", "temp", ""))
	w.until("the running reader has the whole table", func() bool { return len(copied()) == len(regions) })
}
