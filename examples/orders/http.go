package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"net/http"
	"strconv"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/typed"
)

const maxBodyBytes = 64 << 10

func routes(s *store) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("PUT /customers/{customer}", withBody(func(r *http.Request, c customer) (any, error) {
		return s.register(r.Context(), r.PathValue("customer"), c.Email)
	}))
	mux.Handle("PUT /products/{sku}", withBody(func(r *http.Request, p product) (any, error) {
		return p, s.offer(r.Context(), r.PathValue("sku"), p)
	}))
	mux.Handle("PUT /customers/{customer}/orders/{id}", withBody(func(r *http.Request, items basket) (any, error) {
		return s.place(r.Context(), r.PathValue("customer"), r.PathValue("id"), items)
	}))
	mux.Handle("POST /customers/{customer}/orders/{id}/payment", endpoint(func(r *http.Request) (any, error) {
		return s.pay(r.Context(), r.PathValue("customer"), r.PathValue("id"))
	}))
	mux.Handle("GET /customers/{customer}/orders", endpoint(func(r *http.Request) (any, error) {
		return listOf(s.ofCustomer(r.Context(), r.PathValue("customer"), r.FormValue("page")))
	}))
	mux.Handle("GET /orders", endpoint(func(r *http.Request) (any, error) {
		minTotal, err := strconv.Atoi(cmp.Or(r.FormValue("min_total"), "0"))
		if err != nil {
			return nil, fmt.Errorf("%w: min_total must be an integer", errBadRequest)
		}
		return listOf(s.withStatus(r.Context(), cmp.Or(r.FormValue("status"), "open"), minTotal, r.FormValue("page")))
	}))
	mux.Handle("PUT /customers/{customer}/orders/{id}/tags/{tag}", endpoint(func(r *http.Request) (any, error) {
		return s.tag(r.Context(), r.PathValue("customer"), r.PathValue("id"), r.PathValue("tag"))
	}))
	mux.Handle("DELETE /customers/{customer}/orders/{id}/tags/{tag}", endpoint(func(r *http.Request) (any, error) {
		return s.untag(r.Context(), r.PathValue("customer"), r.PathValue("id"), r.PathValue("tag"))
	}))
	mux.Handle("GET /tags/{tag}/orders", endpoint(func(r *http.Request) (any, error) {
		return listOf(s.withTag(r.Context(), r.PathValue("tag"), r.FormValue("page")))
	}))
	mux.Handle("GET /totals", endpoint(func(r *http.Request) (any, error) { return s.totals(r.Context()) }))
	return http.MaxBytesHandler(mux, maxBodyBytes)
}

type orderList struct {
	Orders   []order `json:"orders"`
	NextPage string  `json:"next_page,omitempty"`
}

func listOf(page typed.Page[order], err error) (orderList, error) {
	list := orderList{Orders: []order{}, NextPage: page.Cursor}
	for _, r := range page.Records {
		list.Orders = append(list.Orders, r.Value)
	}
	return list, err
}

// endpoint returns what is to be sent as JSON.
type endpoint func(*http.Request) (any, error)

func withBody[T any](f func(*http.Request, T) (any, error)) endpoint {
	return func(r *http.Request) (any, error) {
		var body T
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
			return nil, fmt.Errorf("%w: %w", errBadRequest, err)
		}
		return f(r, body)
	}
}

func (e endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	result, err := e(r)
	if err != nil {
		http.Error(w, err.Error(), statusOf(err))
		return
	}
	w.Header().Set("Content-Type", "application/json")
	if err := json.NewEncoder(w).Encode(result); err != nil {
		log.Printf("reply to %s: %v", r.Pattern, err)
	}
}

func statusOf(err error) int {
	switch {
	case errors.Is(err, errBadRequest), errors.Is(err, client.ErrInvalidArgument):
		return http.StatusBadRequest
	case errors.Is(err, client.ErrNotFound):
		return http.StatusNotFound
	case errors.Is(err, client.ErrConditionFailed), errors.Is(err, typed.ErrTaken):
		return http.StatusConflict
	}
	return http.StatusServiceUnavailable
}
