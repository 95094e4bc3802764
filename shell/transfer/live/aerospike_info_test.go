package live

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
)

func TestPartitionsAreReadFromTheirMasters(t *testing.T) {
	sets := []string{"a", "a", "a"}
	seed, peer := &aerospikeEnds{sets: sets}, &aerospikeEnds{sets: sets}
	peer.info = map[string]string{"replicas": "shop:0,2,QA==,oA=="} // master of 1, replica of 0 and 2
	a := startAerospikeCopy(t, seed)
	a.From.Alternate = true
	seed.info["replicas"] = "shop:0,2,oA==,QA=="
	seed.info["peers-clear-alt"] = fmt.Sprintf("1,3000,[[B,,[%s,127.0.0.1:1]]]", peer.listen(t, nil).Addr())

	require.NoError(t, a.Records(t.Context()), "one address of a node is enough")
	require.Equal(t, []byte{0, 0, 2, 0}, seed.scans[0].Get(aerospike.FieldPartitions))
	require.Equal(t, []byte{1, 0}, peer.scans[0].Get(aerospike.FieldPartitions))
	require.ElementsMatch(t, []int{0, 1, 2}, seed.written)
}

func TestEachNodeIsVerifiedUnderItsOwnName(t *testing.T) {
	web := httptest.NewTLSServer(nil) // only for its certificate, which is that of example.com
	web.Close()
	roots := x509.NewCertPool()
	roots.AddCert(web.Certificate())
	node := func(info map[string]string) string {
		return (&aerospikeEnds{info: info}).listen(t, web.TLS).Addr().String()
	}
	right, wrong := node(map[string]string{"replicas": "shop:0,1,gA=="}), node(map[string]string{"replicas": "shop:0,1,QA=="})
	c := AerospikeCluster{
		Seed:      node(map[string]string{"peers-tls-std": fmt.Sprintf("1,4333,[[A,example.com,[%s]],[B,other,[%s]]]", right, wrong)}),
		Namespace: "shop",
		TLS:       &tls.Config{RootCAs: roots, ServerName: "example.com", Time: func() time.Time { return web.Certificate().NotBefore }},
	}
	masters, unreached := c.masters(t.Context())
	require.Equal(t, map[uint16]aerospikePeer{0: {right, "example.com"}}, masters)
	require.ErrorContains(t, unreached, "not other")
	require.Equal(t, "example.com", c.TLS.ServerName)
}

func TestCheckOfTheSource(t *testing.T) {
	for answer, want := range map[string]string{
		"test;shop": "", "shop2;workshop": "no namespace", "ERROR:80:not authenticated": "rejected the info command",
		"error=denied": "rejected the info command", "FAIL:4:no": "rejected the info command",
	} {
		e := &aerospikeEnds{info: map[string]string{"namespaces": answer}}
		c := AerospikeCluster{Seed: e.listen(t, nil).Addr().String(), Namespace: "shop"}
		if err := c.Check(t.Context()); want == "" {
			require.NoError(t, err)
		} else {
			require.ErrorContains(t, err, want)
		}
	}
}

func TestSeedHasADefaultPort(t *testing.T) {
	for seed, want := range map[string]string{"db": "db:3000", "db:1": "db:1", "::1": "[::1]:3000", "[::1]": "[::1]:3000", "[::1]:1": "[::1]:1"} {
		require.Equal(t, want, (&AerospikeCluster{Seed: seed}).seed().address)
	}
}

func FuzzInfoAnswers(f *testing.F) {
	for _, text := range []string{"", "1,3000,[[A,,[", "n:0,1,*", "n:0,1," + strings.Repeat("/", 1000)} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, p := range parseMastered(text, "n") {
			if p >= aerospike.Partitions {
				t.Fatalf("there is not a partition %d", p)
			}
		}
		for _, peer := range parsePeers(text) {
			require.Contains(t, peer.address, ":")
		}
	})
}

// A module that cannot be read must not be registered as an empty one, and indexes that cannot be
// listed must not pass for none.
func TestUnreadableDefinitionsFailTheCopy(t *testing.T) {
	e := new(aerospikeEnds)
	a := startAerospikeCopy(t, e)
	e.info["udf-list"] = "filename=m.lua;"
	e.info["udf-get:filename=m.lua"] = "error=not_found"
	e.info["sindex-list:b64=true"] = "ERROR:81:role violation"

	_, err := a.Scripts(t.Context())
	require.ErrorContains(t, err, "not_found")
	_, err = a.Indexes(t.Context())
	require.ErrorContains(t, err, "role violation")
	require.Empty(t, e.defined)
}
