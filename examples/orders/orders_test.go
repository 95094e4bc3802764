package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/test/fakekv"
)

// shop is the service on a fake cluster, with the customer ada and 25 packets of tea.
type shop struct {
	*testing.T
	handler http.Handler
}

func openShop(t *testing.T) shop {
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 8)
	c, err := client.Open(t.Context(), cluster.Metas())
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	records, err := openStore(t.Context(), c.Table("temp"))
	require.NoError(t, err)
	s := shop{t, routes(records)}
	s.expect(http.StatusOK, "PUT /customers/ada", `{"email":"ada@example.com"}`)
	s.expect(http.StatusOK, "PUT /products/tea", `{"price":450,"stock":25}`)
	return s
}

func (s shop) send(request, body string) *httptest.ResponseRecorder {
	method, target, _ := strings.Cut(request, " ")
	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, httptest.NewRequest(method, target, strings.NewReader(body)))
	return w
}

func (s shop) expect(status int, request, body string) []byte {
	s.Helper()
	w := s.send(request, body)
	require.Equal(s, status, w.Code, "%s: %s", request, w.Body)
	return w.Body.Bytes()
}

// list follows the page tokens.
func (s shop) list(target string) (all []order) {
	for token := ""; ; {
		var page orderList
		require.NoError(s, json.Unmarshal(s.expect(http.StatusOK, "GET "+target+"&page="+token, ""), &page))
		if all, token = append(all, page.Orders...), page.NextPage; token == "" {
			return all
		}
	}
}

func TestAddressesAreUnique(t *testing.T) {
	s := openShop(t)
	s.expect(http.StatusOK, "PUT /customers/ada", `{"email":"ada@example.com"}`)
	s.expect(http.StatusConflict, "PUT /customers/bob", `{"email":"ada@example.com"}`)
	s.expect(http.StatusOK, "PUT /customers/ada", `{"email":"lovelace@example.com"}`)
	s.expect(http.StatusOK, "PUT /customers/bob", `{"email":"ada@example.com"}`)
}

func TestStockIsNeverOversold(t *testing.T) {
	s := openShop(t)
	var buyers sync.WaitGroup
	for i := range 30 {
		buyers.Go(func() { s.send(fmt.Sprint("PUT /customers/ada/orders/", i), `{"tea":1}`) })
	}
	buyers.Wait()
	require.Len(t, s.list("/customers/ada/orders?"), 25)
	open := s.list("/orders?status=open")
	require.Len(t, open, 25)
	require.True(t, slices.IsSortedFunc(open, func(a, b order) int { return b.PlacedAt.Compare(a.PlacedAt.Time) }))
}

func TestPaymentMovesAnOrderInTheIndex(t *testing.T) {
	s := openShop(t)
	s.expect(http.StatusOK, "PUT /customers/ada/orders/1", `{"tea":2}`)
	s.expect(http.StatusOK, "POST /customers/ada/orders/1/payment", "")
	s.expect(http.StatusConflict, "POST /customers/ada/orders/1/payment", "")
	s.expect(http.StatusConflict, "PUT /customers/ada/orders/1", `{"tea":2}`)
	require.Empty(t, s.list("/orders?status=open"))
	require.Empty(t, s.list("/orders?status=paid&min_total=901"))
	paid := s.list("/orders?status=paid&min_total=900")
	require.Len(t, paid, 1)
	require.Equal(t, order{ID: "1", Customer: "ada", Status: "paid", PlacedAt: paid[0].PlacedAt, Total: 900}, paid[0])
}

func TestTagsAndTotals(t *testing.T) {
	s := openShop(t)
	for _, id := range []string{"1", "2", "3"} {
		s.expect(http.StatusOK, "PUT /customers/ada/orders/"+id, `{"tea":`+id+`}`)
	}
	for _, tag := range []string{"1/tags/gift", "2/tags/gift", "2/tags/rush", "2/tags/gift"} {
		s.expect(http.StatusOK, "PUT /customers/ada/orders/"+tag, "")
	}
	s.expect(http.StatusOK, "DELETE /customers/ada/orders/1/tags/gift", "")
	gifts := s.list("/tags/gift/orders?")
	require.Len(t, gifts, 1)
	require.Equal(t, []string{"gift", "rush"}, gifts[0].Tags)

	s.expect(http.StatusOK, "POST /customers/ada/orders/2/payment", "")
	require.JSONEq(t, `[{"status":"open","orders":2,"total":1800},{"status":"paid","orders":1,"total":900}]`,
		string(s.expect(http.StatusOK, "GET /totals", "")))
}

func TestBadRequests(t *testing.T) {
	s := openShop(t)
	for _, items := range []string{`{}`, `{"tea":0}`, `{"tea":-1}`, `{"coffee":1}`} {
		s.expect(http.StatusBadRequest, "PUT /customers/ada/orders/1", items)
	}
	s.expect(http.StatusConflict, "PUT /customers/nobody/orders/1", `{"tea":1}`)
	s.expect(http.StatusNotFound, "POST /customers/ada/orders/1/payment", "")
	s.expect(http.StatusBadRequest, "GET /orders?page=nonsense", "")
}
