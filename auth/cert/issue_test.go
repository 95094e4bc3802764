package cert

import (
	"crypto/x509"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// While the authority is replaced every ca.crt has both, also the one that Issue hands out.
func TestAuthorityFindsItsOwnAmongSeveralCertificates(t *testing.T) {
	old, next := authority(t), authority(t)
	ofOld, ofNext := readFile(t, old.dir, AuthorityFile), readFile(t, next.dir, AuthorityFile)
	waiting := issue(t, old, Request{Name: "n1", Node: true})
	for _, both := range []string{ofNext + ofOld, ofOld + ofNext} {
		writeFile(t, next.dir, AuthorityFile, both)
		a, err := OpenAuthority(next.dir)
		require.NoError(t, err)
		renewed := issue(t, a, Request{Name: "n2", Node: true})
		require.NoError(t, renewed.current().pair.Leaf.CheckSignatureFrom(next.cert))
		require.NoError(t, renewed.Client().VerifyConnection(chain(waiting)), "a server that is not renewed yet")
	}
}

func TestOpenAuthorityNamesTheBadFile(t *testing.T) {
	foreign := readFile(t, authority(t).dir, AuthorityFile)
	for _, file := range []string{AuthorityFile, AuthorityKeyFile} {
		for _, text := range []string{"", "half a file", foreign} {
			a := authority(t)
			writeFile(t, a.dir, file, text)
			_, err := OpenAuthority(a.dir)
			require.ErrorContains(t, err, file)
		}
	}
}

// The key is written last, so that Init can be run again after a failure.
func TestInterruptedInitLeavesNoAuthority(t *testing.T) {
	for _, blocked := range []string{GossipFile, AuthorityFile} {
		dir := t.TempDir()
		require.NoError(t, os.Mkdir(filepath.Join(dir, blocked), 0o700))
		require.Error(t, Init(dir), blocked)
		require.NoError(t, os.Remove(filepath.Join(dir, blocked)))
		require.NoError(t, Init(dir), blocked)
	}
}

// Programs such as curl do not know of OU=node.
func TestOnlyNodesPassTheUsualCheckOfAServer(t *testing.T) {
	a := authority(t)
	for _, isNode := range []bool{true, false} {
		f := issue(t, a, Request{Name: "db.example", Node: isNode, Hosts: []string{"db.example"}}).current()
		_, err := f.pair.Leaf.Verify(x509.VerifyOptions{Roots: f.roots, DNSName: "db.example"})
		require.Equal(t, isNode, err == nil, err)
	}
}

// The certificate is written last: a directory that has one has all other files too.
func TestInterruptedIssueLeavesNoCertificate(t *testing.T) {
	a, r := authority(t), Request{Name: "n1", Node: true, End: time.Now().Add(time.Hour)}
	for _, file := range []string{AuthorityFile, GossipFile, KeyFile, CertFile} {
		dir := t.TempDir()
		obstacle := filepath.Join(dir, file)
		require.NoError(t, os.Mkdir(obstacle, 0o700))
		require.ErrorContains(t, a.Issue(dir, r), file)
		require.NoFileExists(t, filepath.Join(dir, CertFile), file)

		require.NoError(t, os.Remove(obstacle))
		require.NoError(t, a.Issue(dir, r), file)
		_, err := read(dir)
		require.NoError(t, err, file)
	}
}
