package docs

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/cmd/arion/replica"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// filesWith returns the files of all servers that contain a part of secret, which must be random text.
//
// The search sees through the default compression and the prefix encoding of keys. Both replace only bytes that have
// occurred earlier in a block, so the first occurrence is literal, apart from a few bytes that match by chance.
func filesWith(t *testing.T, c *cluster.Cluster, secret string) (paths []string) {
	const partLen = 12
	for _, name := range c.Names() {
		require.NoError(t, filepath.WalkDir(c.Dir(name), func(path string, entry fs.DirEntry, err error) error {
			var content []byte
			if err == nil && entry.Type().IsRegular() {
				content, err = os.ReadFile(path)
			}
			for part := range slices.Chunk([]byte(secret), partLen) {
				if len(part) == partLen && bytes.Contains(content, part) {
					paths = append(paths, path)
					break
				}
			}
			if os.IsNotExist(err) {
				return nil
			}
			return err
		}))
	}
	return paths
}

// pageCommand matches a command in a step of a page.
var pageCommand = regexp.MustCompile(`(?m)^ +arion (.*)$`)

// The test shortens the page's waits: the raft log's day, the retention of the change feed, and the life of outcomes.
func TestErasureLeavesNothingInTheServersFiles(t *testing.T) {
	skip.IfShort(t)
	const logRetention, feedRetention = 40 * time.Second, 30 * time.Second
	c := cluster.Start(t, cluster.Options{
		Replicas: 3, Deps: func(_ string, deps *replica.Deps) { deps.LogRetention = logRetention },
	})
	o := operator{t, c, t.TempDir()}
	steps := pageCommand.FindAllStringSubmatch(read(t, root+"docs/operating/erasure.md"), -1)
	require.Len(t, steps, 3)
	newSecret := func() string { return rand.Text() + rand.Text() }
	key, value, indexed, returned, bystander := newSecret(), newSecret(), newSecret(), newSecret(), newSecret()
	requireIn := func(secret, pattern string) {
		t.Helper()
		paths := filesWith(t, c, secret)
		require.True(t, slices.ContainsFunc(paths, regexp.MustCompile(pattern).MatchString), "%s: %q", pattern, paths)
	}

	o.arion("table create customers -p 4 --shards 2 --envs changes.keep=%d,changes.old_values=true,"+
		"changes.expiries=true,redis.database=1", int(feedRetention.Seconds()))
	o.arion("table create neighbour -p 4 --shards 1")
	o.arion("index create customers by_phone phone")
	o.arion("--table customers set %s profile %s%s 30d", key, value, strings.Repeat("-compressible", 100))
	o.arion("compact start customers --wait") // the key is now the first of a file
	requireIn(key, `MANIFEST-\d+$`)
	o.arion(`--table customers set orders:1041 address '{"phone":"%s"}'`, indexed)
	o.arion("--table customers set orders:1041 total %s", bystander)
	o.arion("--table neighbour set a b %s", bystander)
	do := o.redis(1)
	do("SET token %s", returned)
	do("GETDEL token") // stores the value with the outcome of the write
	outcomesExpire := time.Now().Add(2 * time.Minute)
	o.arion("compact start customers --wait")
	secrets := []string{key, value, indexed, returned}
	for _, secret := range secrets {
		requireIn(secret, `\.sst$`)
		requireIn(secret, `raft/.*\.log$`)
	}

	for _, step := range steps[:2] {
		o.arion("%s", strings.ReplaceAll(step[1], "ada@example.com", key))
	}
	time.Sleep(time.Until(outcomesExpire)) // step 2; the id of a Redis write expires sooner than the page allows for
	o.arion("%s", steps[2][1])
	c.Eventually("the data has left all files", func() error {
		for i, secret := range secrets {
			if paths := filesWith(t, c, secret); len(paths) > 0 {
				return fmt.Errorf("secret %d is in %q", i, paths)
			}
		}
		return nil
	})

	requireIn(bystander, `\.sst$`)
	for _, name := range c.Replicas() {
		c.Stop(name)
		c.Restart(name)
	}
	require.Contains(t, o.arion("--table customers get orders:1041 total"), bystander)
	require.Contains(t, o.arion("--table neighbour get a b"), bystander)
}
