// Package lint enforces the rules of CONTRIBUTING.md on imports and locks, and keeps the
// names of RPCs in one file.
package lint

import (
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"
)

const module = "github.com/arionkv/arion/"

// A rule forbids imports to a part of the tree. Paths of ours are relative to
// the module; the name of a directory stands for everything below it as well.
type rule struct {
	in      []string // packages it binds; empty = all
	except  []string // packages it does not bind
	forbids []string // import paths; of ours without the module name
	allows  []string // what forbids would catch and is right nevertheless
	tests   bool     // binds _test.go files too
	instead string   // what to do, printed with a failure
}

// ours stands for every package of this module.
const ours = "*"

var rules = []rule{
	{
		in: []string{"idl"}, forbids: []string{ours}, allows: []string{"idl"},
		instead: "idl is the contract and stands alone; move the code to the package that needs it",
	}, {
		in: []string{"config"}, forbids: []string{ours}, allows: []string{"config", "internal/textfile"},
		instead: "config holds plain values; let the consumer turn them into its own types",
	}, {
		in: []string{"kv"}, forbids: []string{ours},
		allows:  []string{"kv", "internal/cursor", "internal/extsort", "internal/panics"},
		instead: "kv is the language that all parts share; hand in what is needed as plain values",
	}, {
		in: []string{"auth"}, forbids: []string{ours},
		allows:  []string{"auth", "idl", "internal/cursor", "internal/durable", "kv/release", "kv/unicode15"},
		instead: "auth says who may do what, for servers and clients alike; hand in what is needed as plain values",
	}, {
		in: []string{"auth/acl", "auth/cert", "auth/secrets"}, forbids: []string{ours},
		allows:  []string{"auth/cert", "auth/secrets", "internal/cursor", "internal/durable", "kv/release", "kv/unicode15"},
		instead: "clients compile these parts of auth; what only servers need belongs in auth itself",
	}, {
		in: []string{"backup"}, forbids: []string{ours},
		allows:  []string{"backup", "kv", "internal/durable", "internal/panics", "internal/wait"},
		instead: "backup has the form of backups, for servers and people alike; hand in what is needed as plain values",
	}, {
		in: []string{"front"}, except: []string{"front/pegasus/admin"}, forbids: []string{ours},
		allows: []string{
			"auth", "idl", "internal", "kv", "replica/changefeed", "replica/eval", "replica/gate", "replica/gateway",
			"replica/inbound", "replica/inventory", "replica/load", "replica/route", "replica/setcount",
		},
		instead: "a front translates between a protocol and kv, and asks replica/route and replica/gate for the rest; what two fronts share goes there or into internal",
	}, {
		in: []string{"front/pegasus/admin"}, forbids: []string{ours}, allows: []string{"auth", "backup/plan", "idl", "internal", "kv", "ops", "meta/api", "meta/catalog", "meta/dispatch", "meta/events"},
		instead: "this front translates between Pegasus's protocol and meta/api; what decides or changes something goes there",
	}, {
		in: []string{"meta/api", "meta/catalog", "meta/placement", "meta/rebuild", "meta/reconcile", "meta/track"}, forbids: []string{"idl/pegasus"},
		instead: "what decides knows no protocol: use idl/arion/fault for errors, and meta/peer for calls to other servers",
	}, {
		in: []string{"front"}, forbids: []string{"idl"}, allows: []string{"idl/arion", "idl/pegasus"},
		instead: "a front knows its own protocol, and the frames between our servers",
	}, {
		in: []string{"front/oxia"}, forbids: []string{"idl/pegasus"},
		instead: "use kv, and reach other servers through replica/route",
	}, {
		in: []string{"internal/rpc"}, forbids: []string{"idl/pegasus"}, allows: []string{"idl/pegasus/code", "idl/pegasus/frame"},
		instead: "the transport knows frames and their error codes, and no message; decode in a handler",
	}, {
		in: []string{"replica/command", "replica/apply", "replica/shard"}, forbids: []string{"idl", "front"}, allows: []string{"idl/arion"}, tests: true,
		instead: "what is stored and replicated knows no protocol: use kv, and translate in front",
	}, {
		in: []string{"client/admin/verify"}, forbids: []string{ours}, allows: []string{"backup", "client"},
		instead: "this package alone reads stores of backups, so that other programs do not compile a client of S3",
	}, {
		in: []string{"client/admin"}, except: []string{"client/admin/verify"}, forbids: []string{ours},
		allows: []string{
			"auth/acl", "auth/secrets", "backup/plan", "client", "idl", "kv", "ops",
			"internal/duration", "internal/subbatch", "internal/mux", "internal/optionalreply", "internal/plural", "internal/toolapi",
			"internal/wait", "internal/hashexpiry",
		},
		instead: "client/admin may use what client does, and the plain data of reports and backups",
	}, {
		in: []string{"client"}, except: []string{"client/admin"}, forbids: []string{ours},
		allows: []string{
			"auth/acl", "auth/cert", "auth/secrets", "client", "idl", "kv",
			"internal/env/fsys", "internal/toolapi",
			"internal/cursor", "internal/subbatch", "internal/mux", "internal/retry", "internal/socket", "internal/wait",
			"internal/spareproc",
		},
		instead: "client may use only the packages of this rule, so that users can import it without the servers",
	}, {
		in: []string{"shell"}, forbids: []string{ours},
		allows: []string{
			"auth", "shell", "client", "config", "idl", "kv", "ops", "internal/duration", "internal/toolapi",
			"internal/durable", "internal/subbatch", "internal/optionalreply", "internal/plural", "internal/textfile",
			"internal/extsort", "internal/panics", "internal/hashexpiry",
		},
		instead: "shell speaks to servers through client only",
	}, {
		in: []string{"ops"}, forbids: []string{ours, "net", "os"}, allows: []string{"ops", "auth/acl", "backup/plan", "idl/arion", "idl/pegasus/frame", "internal/plural", "kv"},
		instead: "ops judges reports for whoever asked for them; hand in what the servers said as plain values",
	}, {
		in: []string{"console"}, forbids: []string{ours},
		allows: []string{
			"auth", "console", "client", "idl", "kv", "ops", "shell", "internal/duration", "internal/hostname", "internal/mux",
			"internal/toolapi",
		},
		instead: "the console speaks to servers through client only",
	}, {
		in: []string{"internal"}, forbids: []string{ours}, allows: []string{"internal", "auth", "config", "idl", "kv"},
		instead: "internal packages serve both roles; hand in what is needed as an interface",
	}, {
		in: []string{"internal/extsort"}, forbids: []string{ours},
		instead: "kv and the shell share the external sort; hand in what is needed as an interface",
	}, {
		in: []string{"internal/kvcode"}, forbids: []string{ours}, allows: []string{"idl", "kv"},
		instead: "users' tests compile kvcode through test/fakekv; what needs the transport belongs in internal/kvrpc",
	}, {
		in: []string{"meta"}, forbids: []string{"replica", "front", "client", "console", "shell", "cmd"},
		instead: "meta reaches replica servers by RPC (internal/rpc, idl/arion)",
	}, {
		// replica/duplicate is a client of another cluster.
		in: []string{"replica"}, except: []string{"replica/duplicate"}, forbids: []string{"meta", "client", "console", "shell", "cmd"},
		instead: "replica reaches meta servers by RPC (internal/rpc, idl/arion)",
	}, {
		in: []string{"replica"}, forbids: []string{"front", "cmd"},
		instead: "fronts stand on replica/gate; cmd/arion/replica wires them together",
	}, {
		in: []string{"replica/jobs"}, forbids: []string{ours},
		allows:  []string{"internal/panics", "internal/wait"},
		instead: "the scheduler knows no job; the runners import it",
	}, {
		in: []string{"replica/restore", "replica/storage", "replica/upkeep"}, forbids: []string{"replica/host", "replica/gate"},
		instead: "the host drives these; hand in what is needed as a value or a function",
	}, {
		in: []string{"replica"}, except: []string{"replica/gateway", "replica/peer"},
		forbids: []string{"replica/route", "replica/peer"},
		instead: "the router stands above the gate, and nothing below it knows of other servers' requests; fronts and cmd/arion/replica use it",
	}, {
		in:      []string{"replica"},
		forbids: []string{"replica/changefeed", "replica/gateway", "replica/inbound", "replica/inventory"},
		instead: "these serve fronts only; ask replica/host or replica/gate",
	}, {
		in:      []string{"replica"},
		except:  []string{"replica/route", "replica/changefeed", "replica/gateway", "replica/inbound"},
		forbids: []string{"replica/gate"},
		instead: "only fronts and what serves them enter the gate; hand in what is needed as a value or an interface",
	}, {
		in: []string{"replica/route"}, forbids: []string{"replica"}, allows: []string{"replica/gate", "replica/host", "replica/load", "replica/table"},
		instead: "the router reaches records through a gate.Pass only",
	}, {
		in: []string{"replica/diskread"}, forbids: []string{ours}, allows: []string{"internal", "replica/engine", "replica/read"},
		instead: "the scheduler of reads knows no request; ask its Owner",
	}, {
		in:      []string{"replica/gate", "replica/route", "replica/changefeed", "replica/inbound", "replica/inventory", "replica/read", "replica/engine", "replica/record"},
		forbids: []string{"idl", "front", "github.com/apache/thrift"},
		instead: "the router, the gate, storage and reads know no protocol: use kv, and translate in front",
	}, {
		except: []string{"test", "replica/engine/enginetest"}, forbids: []string{"test"},
		instead: "only tests import test/",
	}, {
		in: []string{"test/bench"}, except: []string{"test/bench/rig"}, forbids: []string{"os/exec"},
		instead: "benchmarks start programs through test/bench/rig, which treats Arion and its peers alike",
	}, {
		except:  []string{"internal/lua", "internal/sysmon", "replica/engine/rocks"},
		forbids: []string{"C"}, tests: true,
		instead: "cgo is confined to three packages; use the replica/engine contract, and engine/mem in tests",
	}, {
		in: []string{"cmd/arion/replica"}, forbids: []string{"meta", "client", "console", "shell", "replica/engine/rocks"},
		instead: "the replica server gets its engine and its console through Deps, and reaches meta servers by RPC",
	}, {
		except:  []string{"cmd", "replica/engine/rocks", "test"},
		forbids: []string{"replica/engine/rocks"},
		instead: "only cmd/arion chooses the engine; take an engine.Opener",
	}, {
		except: []string{"internal/raft/core"}, forbids: []string{"go.etcd.io/raft"}, tests: true,
		instead: "use raft.Group of internal/raft",
	}, {
		except: []string{"internal/gossip"}, forbids: []string{"github.com/hashicorp/memberlist"}, tests: true,
		instead: "use internal/gossip",
	}, {
		except: []string{"auth/kerberos", "test/kdc"}, forbids: []string{"github.com/jcmturner"}, tests: true,
		instead: "use auth/kerberos, and test/kdc in tests",
	}, {
		except: []string{"shell/transfer/xlsx"}, forbids: []string{"github.com/xuri"}, tests: true,
		instead: "use shell/transfer/xlsx, which checks a workbook first",
	}, {
		except: []string{"shell/transfer/parquet"}, forbids: []string{"github.com/parquet-go"}, tests: true,
		instead: "use shell/transfer/parquet, which bounds what a file may allocate",
	}, {
		except: []string{"cmd/arion"}, forbids: []string{"shell/transfer/xlsx", "shell/transfer/parquet"},
		instead: "cmd/arion registers these readers, so that nothing else compiles their libraries",
	}, {
		except: []string{"config"}, forbids: []string{"github.com/spf13/viper"}, tests: true,
		instead: "take a config section; viper stays inside config.Load",
	}, {
		except: []string{
			"client/embedded", "idl/oxia", "internal/lua", "internal/socket", "internal/spareproc", "replica/engine/rocks",
			"replica/engine/rowcache",
		},
		forbids: []string{"unsafe"},
		instead: "reach into no library, and leave memory to Go",
	},
}

func TestImports(t *testing.T) {
	files := sources(t)
	require.Greater(t, len(files), 10, "the walk must find the tree")
	for _, f := range files {
		for _, r := range rules {
			if imported, bad := r.broken(f); bad {
				t.Errorf("%s imports %s: %s", f.path, imported, r.instead)
			}
		}
	}
}

// Users' tests import these two packages, and so download and compile every library that they link.
func TestPackagesForUsersTestsAreLight(t *testing.T) {
	allowed := []string{
		"github.com/arionkv/arion", "github.com/apache/thrift", "github.com/google/btree", "github.com/twmb/murmur3",
		"github.com/cespare/xxhash", "github.com/zeebo/xxh3", "golang.org/x",
	}
	files := linkedSources(t, "test/fakekv", "test/onebox")
	require.NotEmpty(t, files)
	for _, f := range files {
		for _, imported := range f.imports {
			if strings.Contains(imported, ".") && !within(imported, allowed) {
				t.Errorf("test/fakekv or test/onebox links %s, which imports %s", f.path, imported)
			}
		}
	}
}

// A rule that never fires looks like one that holds, so each is shown a
// violation here.
func TestRulesFire(t *testing.T) {
	for _, tc := range []struct {
		path, imported string
		bad            bool
	}{
		{"idl/pegasus/code/code.go", module + "config", true},
		{"idl/pegasus/frame/frame.go", module + "idl/pegasus/binproto", false},
		{"config/load.go", module + "idl/pegasus/code", true},
		{"auth/cert/store.go", module + "config", true},
		{"kv/setting/setting.go", module + "idl/pegasus/code", true},
		{"config/load.go", "github.com/spf13/viper", false},
		{"front/pegasus/write.go", module + "replica/apply", true},
		{"front/pegasus/write.go", module + "idl/pegasus/rrdb", false},
		{"front/oxia/forward.go", module + "front/pegasus", true},
		{"front/oxia/forward.go", module + "idl/aerospike", true},
		{"front/pegasus/write.go", module + "idl/oxia", true},
		{"front/oxia/write.go", module + "idl/next", true},
		{"front/next/write.go", module + "idl/next", false},
		{"front/aerospike/module.go", module + "front/aerospike/udf", false},
		{"front/oxia/write.go", module + "front/aerospike/udf", true},
		{"replica/apply/write.go", module + "idl/pegasus/rrdb", true},
		{"replica/shard/members.go", module + "idl/arion", false},
		{"client/client.go", module + "internal/rpc", true},
		{"client/client_test.go", module + "test/fakekv", false},
		{"shell/shell.go", module + "internal/obs", true},
		{"shell/render/table.go", module + "client", false},
		{"ops/doctor.go", module + "client/admin", true},
		{"ops/metrics/metrics.go", "net/http", true},
		{"ops/doctor.go", module + "idl/arion", false},
		{"client/admin/doctor.go", module + "meta/api", true},
		{"client/admin/backups.go", module + "backup/store", true},
		{"client/admin/verify/verify.go", module + "backup/store", false},
		{"client/admin/verify/verify.go", module + "replica/restore", true},
		{"meta/reconcile/loop.go", module + "idl/pegasus/admin", true},
		{"front/oxia/routes.go", module + "idl/pegasus/admin", true},
		{"console/console.go", module + "internal/obs", true},
		{"meta/server.go", module + "replica/host", true},
		{"meta/server.go", module + "front/pegasus/admin", true},
		{"meta/catalog/command.go", module + "idl/pegasus/code", true},
		{"front/pegasus/admin/tables.go", module + "meta/api", false},
		{"front/pegasus/admin/tables.go", module + "meta/raft", true},
		{"front/pegasus/write.go", module + "meta/api", true},
		{"meta/raft/group.go", "go.etcd.io/raft/v3", true},
		{"internal/raft/core/core.go", "go.etcd.io/raft/v3/raftpb", false},
		{"internal/raft/corelike/x.go", "go.etcd.io/raft/v3", true},
		{"replica/read/get.go", module + "idl/pegasus/rrdb", true},
		{"replica/read/get_test.go", module + "front/pegasus", false},
		{"replica/read/get_test.go", "C", true},
		{"replica/engine/rocks/db.go", "C", false},
		{"replica/host/host.go", module + "replica/engine/rocks", true},
		{"replica/gate/pass.go", module + "replica/route", true},
		{"replica/gate/pass.go", module + "replica/changefeed", true},
		{"replica/gate/pass.go", module + "replica/diskread", false},
		{"replica/inventory/inventory.go", module + "replica/gate", true},
		{"replica/diskread/read.go", module + "replica/host", true},
		{"replica/route/call.go", module + "replica/gate", false},
		{"replica/route/call.go", module + "replica/shard", true},
		{"replica/route/wire.go", module + "idl/pegasus/frame", true},
		{"front/redis/scan.go", module + "replica/diskread", true},
		{"replica/jobs/group.go", module + "replica/shard", true},
		{"replica/upkeep/upkeep.go", module + "replica/host", true},
		{"replica/service/node.go", module + "front/pegasus", true},
		{"cmd/arion/replica/server.go", module + "front/pegasus", false},
		{"cmd/arion/replica/server.go", module + "replica/engine/rocks", true},
		{"cmd/arion/replica/server.go", module + "meta", true},
		{"internal/node/node.go", module + "backup/store", true},
		{"client/login.go", module + "auth", true},
		{"client/login.go", module + "auth/secrets", false},
		{"auth/acl/rules.go", module + "auth/quota", true},
		{"cmd/arion/main.go", module + "replica/engine/rocks", false},
		{"internal/kvcode/code.go", module + "internal/rpc", true},
		{"internal/rpc/server.go", module + "meta", true},
		{"internal/rpc/server.go", "github.com/hashicorp/memberlist", true},
		{"replica/host/host.go", module + "test/fakekv", true},
		{"replica/host/host.go", "unsafe", true},
		{"test/bench/compare/peers.go", "os/exec", true},
		{"replica/host/host.go", module + "client", true},
		{"replica/duplicate/duplicate.go", module + "client", false},
	} {
		f := source{path: tc.path, imports: []string{tc.imported}}
		bad := false
		for _, r := range rules {
			_, b := r.broken(f)
			bad = bad || b
		}
		require.Equal(t, tc.bad, bad, "%s importing %s", tc.path, tc.imported)
	}
}

// source is one Go file: its path in the tree and what it imports.
type source struct {
	path    string
	imports []string
}

func (r rule) broken(f source) (imported string, bad bool) {
	dir := path.Dir(f.path)
	bound := len(r.in) == 0 || within(dir, r.in)
	if !bound || within(dir, r.except) || (strings.HasSuffix(f.path, "_test.go") && !r.tests) {
		return "", false
	}
	for _, full := range f.imports {
		short, own := strings.CutPrefix(full, module)
		forbidden := within(short, r.forbids) || (own && within(ours, r.forbids))
		if forbidden && !(own && (within(short, r.allows) || sameFront(dir, short))) {
			return full, true
		}
	}
	return "", false
}

// sameFront tells whether a is part of a front, and b of the same front or of its protocol.
func sameFront(a, b string) bool {
	parts := strings.Split(a, "/")
	return len(parts) > 1 && parts[0] == "front" && within(b, []string{"front/" + parts[1], "idl/" + parts[1]})
}

// within tells whether p is one of dirs or below one.
func within(p string, dirs []string) bool {
	for _, dir := range dirs {
		if p == dir || strings.HasPrefix(p, dir+"/") {
			return true
		}
	}
	return false
}

// sources parses the imports of every Go file of the tree, whatever build
// tags it carries.
func sources(t *testing.T) []source {
	all, err := cachedSources()
	require.NoError(t, err)
	return slices.Clone(all)
}

var cachedSources = sync.OnceValues(readSources)

func readSources() ([]source, error) {
	root, err := filepath.Abs("../..")
	if err != nil {
		return nil, err
	}
	var all []source
	err = filepath.WalkDir(root, func(file string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && file != root && skipped(d.Name()):
			return filepath.SkipDir
		case d.IsDir() || filepath.Ext(file) != ".go":
			return nil
		}
		relative, err := filepath.Rel(root, file)
		if err != nil {
			return err
		}
		imports, err := importsOf(file)
		all = append(all, source{path: filepath.ToSlash(relative), imports: imports})
		return err
	})
	return all, err
}

// linkedSources returns the files of some packages, and of all our packages that they import, directly or not.
func linkedSources(t *testing.T, packages ...string) []source {
	files := sources(t)
	var linked []source
	for i := 0; i < len(packages); i++ {
		for _, f := range files {
			if path.Dir(f.path) != packages[i] || strings.HasSuffix(f.path, "_test.go") {
				continue
			}
			linked = append(linked, f)
			for _, imported := range f.imports {
				if dir, own := strings.CutPrefix(imported, module); own && !slices.Contains(packages, dir) {
					packages = append(packages, dir)
				}
			}
		}
	}
	return linked
}

func skipped(dir string) bool {
	return strings.HasPrefix(dir, ".") || dir == "testdata" || dir == "data" || dir == "bin"
}

func importsOf(file string) ([]string, error) {
	parsed, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ImportsOnly)
	if err != nil {
		return nil, err
	}
	var imports []string
	for _, spec := range parsed.Imports {
		name, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			return nil, err
		}
		imports = append(imports, name)
	}
	return imports, nil
}
