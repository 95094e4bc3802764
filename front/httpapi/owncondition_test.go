package httpapi

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/gatetest"
)

// onProduct returns a body with some members, and with operations on the record p/s.
func onProduct(members string, operations ...string) string {
	const begin = `{"hash_key": "p", "sort_key": "s", `
	return `{` + members + `"operations": [` + begin + strings.Join(operations, "}, "+begin) + `}]}`
}

func takeStock(n int) string {
	return fmt.Sprintf(`"op": "update", "set": "stock -= %d", "if": "stock >= %[1]d"`, n)
}

const (
	insertProduct = `"op": "put", "document": {"stock": 5}, "if_version": "0"`
	deleteProduct = `"op": "delete"`
)

func TestAConditionSeesTheEarlierWritesOfItsTransaction(t *testing.T) {
	s := newSite(t, gatetest.Options{Shards: 4})
	for at, operations := range map[string][]string{
		"/operations/2/if":         {insertProduct, takeStock(4), takeStock(3)},
		"/operations/1/if_version": {insertProduct, insertProduct},
		"/operations/2":            {insertProduct, deleteProduct, takeStock(0)},
		"/operations/3":            {insertProduct, takeStock(1), takeStock(1), `"op": "increment"`},
	} {
		require.Equal(t, at, decoded[failure](t, s.do("POST transaction", onProduct("", operations...))).At)
		s.fails(errNoRecord, "GET records/p/s", "")
	}
	s.ok("POST transaction", onProduct("", insertProduct))
	s.fails(errPrecondition, "POST transaction", onProduct("", takeStock(4), takeStock(3)))
	s.ok("POST transaction", onProduct("", deleteProduct, insertProduct, takeStock(1)))
	unchanged := `, "if_version": ` + s.ok("GET records/p/s", "").header.Get("ETag")
	const before = `"conditions": [{"hash_key": "p", "sort_key": "s", "where": "stock = 4"}], `
	s.ok("POST transaction", onProduct(before, takeStock(1)+unchanged, takeStock(3)+unchanged))
	require.Equal(t, `{"stock":0}`, s.ok("GET records/p/s", "").body)
}

func TestAConditionSeesTheEarlierWritesOfItsAtomicBatch(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	const atomic = `"atomic": true, `
	s.fails(errPrecondition, "POST batch", onProduct(atomic, insertProduct, insertProduct))
	s.fails(errPrecondition, "POST batch", onProduct(atomic, insertProduct, deleteProduct+`, "if": "stock != 5"`))
	s.ok("POST batch", onProduct(atomic, insertProduct, deleteProduct+`, "if": "stock = 5"`, insertProduct))
	s.ok("POST batch", onProduct(atomic, deleteProduct, insertProduct))
}

func TestATransactionWithAnUpdateIsRecognised(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	s.ok("PUT records/p/s", `{"stock":100}`)
	body := onProduct(`"id": "pay", `, `"op": "update", "set": "stock -= 19.90"`, takeStock(0))
	s.ok("POST transaction", body)
	require.True(t, decoded[committedJSON](t, s.ok("POST transaction", body)).Repeated)
	s.fails(errInvalid, "POST transaction", strings.Replace(body, "19.90", "19.80", 1))
	require.Equal(t, `{"stock":80.1}`, s.ok("GET records/p/s", "").body)
}
