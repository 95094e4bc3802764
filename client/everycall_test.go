package client_test

import (
	"context"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/typed"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
)

// This file finds the public calls by reflection, so that the tests of callkinds_test.go cover new ones too.

var contextType = reflect.TypeFor[context.Context]()

// publicCall is a method that takes a context.
type publicCall struct {
	handle string
	method string
}

func (c publicCall) String() string { return c.handle + "." + c.method }

func (c publicCall) blocking() publicCall {
	return publicCall{c.handle, strings.TrimSuffix(c.method, "Async")}
}

// handles make the receivers of the calls on records.
var handles = map[string]func(*client.Table) any{
	"Table":   func(t *client.Table) any { return t },
	"Ordered": func(t *client.Table) any { return t.Client().Table("ordered").Ordered() },
	"typed":   func(t *client.Table) any { return typed.New(t, typed.JSON[map[string]int]()) },
	"Txn":     func(t *client.Table) any { return t.Txn(b("h")).Then(client.IncrMutation(b("n"), 1)) },
	"Transaction": func(t *client.Table) any {
		return t.Transaction().Then(b("h"), client.IncrMutation(b("n"), 1))
	},
}

func callsOf(handle string, receiver any) (calls []publicCall) {
	for m := range reflect.TypeOf(receiver).Methods() {
		if m.Type.NumIn() > 1 && m.Type.In(1) == contextType {
			calls = append(calls, publicCall{handle, m.Name})
		}
	}
	return calls
}

// forEachAsyncCall runs test for each asynchronous call, on a cluster of its own that has a record for it to find.
func forEachAsyncCall(t *testing.T, test func(*testing.T, *sim, publicCall), opts ...client.Option) {
	var all []publicCall
	simulate(t, func(_ *testing.T, s *sim) {
		for handle, receiver := range handles {
			all = append(all, callsOf(handle, receiver(s.tab))...)
		}
	})
	for _, call := range all {
		if call == call.blocking() {
			continue
		}
		t.Run(call.String(), func(t *testing.T) {
			simulate(t, func(t *testing.T, s *sim) {
				s.OrderedSteps("ordered")
				s.putSample()
				must(s.tab.Client().Table("ordered").Ordered().Put(t.Context(), "h", nil))
				must(s.tab.Partitions(t.Context()))
				test(t, s, call)
			}, opts...)
		})
	}
}

func (s *sim) putSample() { s.Put("temp", b("h"), b("h"), b(`{"n":1}`)) }

// start makes the call with valid arguments.
func (c publicCall) start(ctx context.Context, t *client.Table) []reflect.Value {
	return invoke(ctx, handles[c.handle](t), c.method)
}

func invoke(ctx context.Context, receiver any, name string) []reflect.Value {
	method := reflect.ValueOf(receiver).MethodByName(name)
	args := []reflect.Value{reflect.ValueOf(ctx)}
	for i := 1; i < method.Type().NumIn(); i++ {
		args = append(args, sampleOf(method.Type().In(i), name))
	}
	if method.Type().IsVariadic() {
		return method.CallSlice(args)
	}
	return method.Call(args)
}

func sampleOf(want reflect.Type, method string) reflect.Value {
	h := b("h")
	query, typedQuery := client.Query{HashKey: h, Where: "n > 0"}, typed.Query{HashKey: new("h"), Where: "n > 0"}
	if strings.HasPrefix(method, "Aggregate") {
		query.Aggregates = []string{"count(*)"}
	}
	for _, sample := range []any{
		h, "h", 1, int64(1), time.Hour, [][]byte{h}, []uint64{1}, []string{"h"}, query, typedQuery,
		client.Update{Set: "n += 1"}, client.IsPresent(h), client.Put{SortKey: h}, client.Wipe{All: true},
		client.Row{HashKey: h}, []client.Row{{HashKey: h}}, []client.Record{{SortKey: h}}, []client.Entry{{HashKey: h}},
		[]client.Key{{HashKey: h, SortKey: h}}, []typed.Key{{HashKey: "h", SortKey: "h"}},
		[]client.Mutation{client.DeleteMutation(h)}, []client.Check{{Type: client.ValueContains, Operand: b("n")}},
		func(tx *client.Tx) error {
			tx.Incr(h, b("n"), 1)
			return nil
		},
		func(tx typed.Tx[map[string]int]) error {
			tx.Set("h", "h", nil)
			return nil
		},
	} {
		if reflect.TypeOf(sample) == want {
			return reflect.ValueOf(sample)
		}
	}
	switch {
	case want == reflect.TypeFor[frame.Message]():
		return reflect.ValueOf(admin.NewQueryCfgRequest())
	case want.Kind() == reflect.Pointer:
		return reflect.New(want.Elem())
	case want.Kind() == reflect.Func:
		return reflect.MakeFunc(want, func([]reflect.Value) (results []reflect.Value) {
			for out := range want.Outs() {
				results = append(results, reflect.Zero(out))
			}
			return results
		})
	}
	return reflect.Zero(want)
}

// errorOf returns the error among the results of a call. It waits for a Deferred, and starts an iterator.
func errorOf(ctx context.Context, results []reflect.Value) (err error) {
	if len(results) == 0 {
		return nil
	}
	last := results[len(results)-1]
	switch {
	case last.Kind() == reflect.Pointer && last.MethodByName("Wait").IsValid():
		return errorOf(ctx, invoke(ctx, last.Interface(), "Wait"))
	case last.Type().CanSeq2() && last.Kind() == reflect.Func:
		for _, second := range last.Seq2() {
			err, _ = second.Interface().(error)
			return err
		}
	}
	err, _ = last.Interface().(error)
	return err
}
