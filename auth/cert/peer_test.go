package cert

import (
	"crypto/x509"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNamesOfNodesReplaceTheUnit(t *testing.T) {
	patterns := nodeNames{"*.db.example.com", "meta[1-3]"}
	for name, want := range map[string]bool{
		"a.db.example.com": true, "meta2": true, "meta4": false, "db.example.com": false, "a.db.example.com.evil": false, "": false,
	} {
		var leaf, issuer x509.Certificate
		leaf.Subject.CommonName = name
		issuer.Subject.CommonName, issuer.Subject.OrganizationalUnit = "meta1", []string{NodeUnit}
		shown := []*x509.Certificate{&leaf, &issuer}
		require.Equal(t, Peer{Name: name}, nodeNames(nil).peer(shown), "anybody can append a node's certificate to his own")

		leaf.Subject.OrganizationalUnit = []string{"ops", NodeUnit}
		require.NoError(t, nodeNames(nil).mustBeNode(shown))
		require.Equal(t, Peer{Name: name, Node: want}, patterns.peer(shown))
	}
	require.Error(t, nodeNames{"*"}.mustBeNode(nil), "no certificate is not an empty name")
}

// To ignore the file would make servers of all whom that authority has put into a unit called node.
func TestClientRefusesUnusableNamesOfNodes(t *testing.T) {
	dir := authority(t).dir
	for _, text := range []string{"", " \n", "good\n[bad"} {
		writeFile(t, dir, NodesFile, text)
		_, err := Believe(filepath.Join(dir, AuthorityFile))
		require.ErrorContains(t, err, NodesFile, text)
	}
}
