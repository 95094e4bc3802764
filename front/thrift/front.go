// Package thrift serves idl/thrift/store.thrift to the clients that the Thrift compiler generates.
// See docs/design/0038-forwarding.md.
//
//	input ─► decoder ─► session ─► batch ─► reads.go, writes.go ─► replica/gateway
//	bytes    a call     a queue    lanes    one function for each method
package thrift

import (
	"context"
	"net"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/workers"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/replica/route"
)

// Options are what a Front needs of its server.
type Options struct {
	Gate   *gate.Gate
	Router *route.Router
	// MaxBytes bounds the memory of the calls and answers of all connections.
	MaxBytes int64
}

// Front is the listen.Front of plain Thrift. It must precede Aerospike's front, which would take some of its frames.
type Front struct {
	o       Options
	gateway *gateway.Gateway
	budget  *admission.Budget
	workers workers.Pool
}

// New returns a Front.
func New(o Options) *Front {
	return &Front{o: o, gateway: gateway.New(o.Gate, o.Router, o.MaxBytes), budget: admission.NewBudget(o.MaxBytes)}
}

// Match implements listen.Front.
func (f *Front) Match(first []byte) bool { return listen.IsThrift(first) }

// Open implements listen.Front.
func (f *Front) Open(nc net.Conn, first []byte) listen.Session { return newSession(f, nc, first) }

// Close implements listen.Front. Connections end by themselves.
func (f *Front) Close(context.Context) error {
	f.workers.Close()
	return nil
}

// effect says what a method touches, which decides the calls that may run beside it.
type effect int

const (
	readsKey effect = iota
	writesKey
	readsTable
	setsUser
)

// method is a function of the service. serve either encodes the answer or returns an error.
type method struct {
	effect  effect
	newArgs func() thrift.TStruct
	serve   func(*call) error
}

var methods = map[string]method{
	"login":                  define(setsUser, store.NewStoreLoginArgs, (*call).login),
	"get":                    define(readsKey, store.NewStoreGetArgs, (*call).get),
	"exists":                 define(readsKey, store.NewStoreExistsArgs, (*call).exists),
	"ttl":                    define(readsKey, store.NewStoreTTLArgs, (*call).ttl),
	"put":                    define(writesKey, store.NewStorePutArgs, (*call).put),
	"remove":                 define(writesKey, store.NewStoreRemoveArgs, (*call).remove),
	"increment":              define(writesKey, store.NewStoreIncrementArgs, (*call).increment),
	"check_and_set":          define(writesKey, store.NewStoreCheckAndSetArgs, (*call).checkAndSet),
	"multi_put":              define(writesKey, store.NewStoreMultiPutArgs, (*call).multiPut),
	"multi_remove":           define(writesKey, store.NewStoreMultiRemoveArgs, (*call).multiRemove),
	"multi_get":              define(readsKey, store.NewStoreMultiGetArgs, (*call).multiGet),
	"multi_get_range":        define(readsKey, store.NewStoreMultiGetRangeArgs, (*call).multiGetRange),
	"count_sort_keys":        define(readsKey, store.NewStoreCountSortKeysArgs, (*call).countSortKeys),
	"get_scanner":            define(readsKey, store.NewStoreGetScannerArgs, (*call).getScanner),
	"get_unordered_scanners": define(readsTable, store.NewStoreGetUnorderedScannersArgs, (*call).getUnorderedScanners),
	"scan":                   define(readsTable, store.NewStoreScanArgs, (*call).scan),
}

func define[A thrift.TStruct](e effect, newArgs func() A, serve func(*call, A) error) method {
	return method{
		effect:  e,
		newArgs: func() thrift.TStruct { return newArgs() },
		serve:   func(c *call) error { return serve(c, c.args.(A)) },
	}
}
