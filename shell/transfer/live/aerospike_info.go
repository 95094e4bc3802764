package live

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
)

// AerospikeCluster is where a namespace is copied from.
type AerospikeCluster struct {
	Seed, Namespace string // the seed is any node, and must stay up
	User, Password  string
	TLS             *tls.Config // nil = plain
	Alternate       bool        // use the nodes' alternate addresses
}

type aerospikePeer struct{ address, tlsName string }

const aerospikeDialTimeout = 5 * time.Second

func (c *AerospikeCluster) seed() aerospikePeer {
	return aerospikePeer{address: withPort(c.Seed, "3000")}
}

func withPort(address, port string) string {
	if _, _, err := net.SplitHostPort(address); err != nil {
		return net.JoinHostPort(strings.Trim(address, "[]"), port)
	}
	return address
}

// connect opens a connection and logs in. With TLS a node is verified under the name that the peer
// list gives it, and otherwise under that of the configuration.
func (c *AerospikeCluster) connect(ctx context.Context, p aerospikePeer) (*client.Bins, error) {
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		plain := &net.Dialer{Timeout: aerospikeDialTimeout}
		if c.TLS == nil {
			return plain.DialContext(ctx, "tcp", address)
		}
		secure := tls.Dialer{NetDialer: plain, Config: c.TLS.Clone()}
		secure.Config.ServerName = cmp.Or(p.tlsName, c.TLS.ServerName)
		nc, err := secure.DialContext(ctx, "tcp", address)
		// Go ignores a common name. A certificate that has the peer's name only there must be valid for the configured name or the address.
		if wrong, ok := errors.AsType[x509.HostnameError](err); ok && p.tlsName != "" && wrong.Certificate.Subject.CommonName == p.tlsName {
			secure.Config.ServerName = c.TLS.ServerName
			return secure.DialContext(ctx, "tcp", address)
		}
		return nc, err
	}
	return client.AerospikeNode{Address: p.address, Namespace: c.Namespace, User: c.User, Password: c.Password, Dial: dial}.Bins(ctx)
}

// ask sends one info command over a new connection. The protocol reports errors in the text of the
// answer, which would otherwise be parsed as an empty list.
func (c *AerospikeCluster) ask(ctx context.Context, p aerospikePeer, command string) (string, error) {
	b, err := c.connect(ctx, p)
	if err != nil {
		return "", err
	}
	defer b.Close()
	answer, err := b.Info(ctx, command)
	if lower := strings.ToLower(answer); strings.HasPrefix(lower, "error:") || strings.HasPrefix(lower, "error=") || strings.HasPrefix(lower, "fail:") {
		return "", fmt.Errorf("%s rejected the info command %q: %s", p.address, command, answer)
	}
	return answer, err
}

// Check makes sure that the seed answers and has the namespace.
func (c *AerospikeCluster) Check(ctx context.Context) error {
	names, err := c.ask(ctx, c.seed(), "namespaces")
	if err == nil && !slices.Contains(strings.Split(names, ";"), c.Namespace) {
		return fmt.Errorf("%s has no namespace %q; its namespaces are %q", c.Seed, c.Namespace, names)
	}
	return err
}

// masters returns the master of each partition. A node reports only its own partitions, so all are
// asked. The map is usable in spite of an error, which matters only if a partition is missing from
// it.
func (c *AerospikeCluster) masters(ctx context.Context) (masters map[uint16]aerospikePeer, unreached error) {
	transport, addresses := "clear", "std"
	if c.TLS != nil {
		transport = "tls"
	}
	if c.Alternate {
		addresses = "alt"
	}
	peers, unreached := c.ask(ctx, c.seed(), "peers-"+transport+"-"+addresses)
	masters = map[uint16]aerospikePeer{}
	for _, node := range append(parsePeers(peers), c.seed()) {
		replicas, err := c.ask(ctx, node, "replicas")
		unreached = errors.Join(unreached, err)
		for _, p := range parseMastered(replicas, c.Namespace) {
			masters[p] = node
		}
	}
	return masters, unreached
}

// peerPattern is [node,TLS name,[address,…]]; IPv6 addresses have brackets of their own.
var peerPattern = regexp.MustCompile(`\[\w+,([^,]*),\[((?:\[[^]]*\]|[^][])+)\]\]`)

// parsePeers reads "generation,default port,[peers]". A node is there once for each of its addresses.
func parsePeers(text string) (peers []aerospikePeer) {
	_, text, _ = strings.Cut(text, ",")
	port, text, _ := strings.Cut(text, ",")
	for _, m := range peerPattern.FindAllStringSubmatch(text, -1) {
		for address := range strings.SplitSeq(m[2], ",") {
			peers = append(peers, aerospikePeer{withPort(address, port), m[1]})
		}
	}
	return peers
}

// parseMastered returns the partitions of which a node is the master. Its answer has the form
// "namespace:regime,columns,bitmap,…;…", with a bitmap in base64 for each replica. The first is
// that of masters, and its highest bit is partition 0.
func parseMastered(replicas, namespace string) (partitions []uint16) {
	for entry := range strings.SplitSeq(replicas, ";") {
		columns := strings.Split(entry, ",")
		if !strings.HasPrefix(entry, namespace+":") || len(columns) < 3 {
			continue
		}
		bitmap, _ := base64.StdEncoding.DecodeString(columns[2]) // what cannot be read has no master, which is reported
		for p := range min(8*len(bitmap), aerospike.Partitions) {
			if bitmap[p/8]&(0x80>>(p%8)) != 0 {
				partitions = append(partitions, uint16(p))
			}
		}
	}
	return partitions
}

// pairs reads "key=value" between separators. Values that say "null" are left out.
func pairs(text, separator string) map[string]string {
	out := map[string]string{}
	for pair := range strings.SplitSeq(text, separator) {
		if k, v, _ := strings.Cut(pair, "="); !strings.EqualFold(v, "null") {
			out[k] = v
		}
	}
	return out
}

// Indexes creates those of the namespace, and says how many. They are built in the background.
func (a *Aerospike) Indexes(ctx context.Context) (copied int, err error) {
	list, err := a.From.ask(ctx, a.From.seed(), "sindex-list:b64=true") // paths and expressions as they are sent
	if err != nil {
		return 0, err
	}
	var all []definition
	for entry := range strings.SplitSeq(list, ";") {
		x := pairs(entry, ":")
		if x["ns"] == a.From.Namespace && (a.Set == "" || x["set"] == "" || x["set"] == a.Set) {
			all = append(all, definition{"index " + x["indexname"], createIndex(a.To.Name(), x)})
		}
	}
	return a.define(ctx, all)
}

// createIndex returns the command that creates a listed index in namespace. Two values are spelt
// differently in a listing. It modifies x.
func createIndex(namespace string, x map[string]string) string {
	command := "sindex-create:namespace=" + namespace
	if strings.EqualFold(x["indextype"], "none") { // as old servers list the default
		delete(x, "indextype")
	}
	if strings.EqualFold(x["type"], "geojson") {
		x["type"] = "geo2dsphere"
	}
	for _, k := range []string{"set", "indexname", "bin", "type", "indextype", "context", "exp"} {
		if x[k] != "" {
			command += ";" + k + "=" + x[k]
		}
	}
	return command
}

// Scripts registers all Lua modules of the cluster, and says how many.
func (a *Aerospike) Scripts(ctx context.Context) (copied int, err error) {
	list, err := a.From.ask(ctx, a.From.seed(), "udf-list")
	if err != nil {
		return 0, err
	}
	var all []definition
	for entry := range strings.SplitSeq(list, ";") {
		name := pairs(entry, ",")["filename"]
		if name == "" {
			continue
		}
		module, err := a.From.ask(ctx, a.From.seed(), "udf-get:filename="+name)
		if err != nil {
			return 0, err
		}
		content := pairs(module, ";")["content"]
		all = append(all, definition{"script " + name, fmt.Sprintf("udf-put:filename=%s;content=%s;content-len=%d;udf-type=LUA;", name, content, len(content))})
	}
	return a.define(ctx, all)
}

// definition is an info command that creates something.
type definition struct{ what, command string }

// define sends the commands to the target and counts those that it accepts. A refusal is reported
// and skipped, but a failed call ends it.
func (a *Aerospike) define(ctx context.Context, all []definition) (made int, err error) {
	to, err := a.To.Bins(ctx)
	if err != nil {
		return 0, err
	}
	defer to.Close()
	for _, d := range all {
		switch answer, err := to.Info(ctx, d.command); {
		case err != nil:
			return made, fmt.Errorf("%s: %w", d.what, err)
		case answer != "ok":
			a.Refused(d.what, errors.New(answer))
		default:
			made++
		}
	}
	return made, nil
}
