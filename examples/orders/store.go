package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/client/typed"
)

// One table holds everything:
//
//	hash key      sort key   value
//	customer:ID   profile    customer
//	customer:ID   order/ID   order
//	product:SKU   details    product
//	email:ADDRESS owner      the customer's id, kept by typed.Unique
const (
	customerPrefix = "customer:"
	productPrefix  = "product:"
	orderPrefix    = "order/"
	profileKey     = "profile"
	detailsKey     = "details"
)

var indexes = []admin.Index{
	{Name: "by_status", Paths: []string{"status", "placed_at"}, SortKeyPrefix: orderPrefix},
	{Name: "by_tag", Paths: []string{"tags[*]", "placed_at"}, SortKeyPrefix: orderPrefix},
}

type customer struct {
	Email  string `json:"email"`
	Orders int    `json:"orders"`
}

type product struct {
	Price uint32 `json:"price"` // in cents
	Stock uint32 `json:"stock"`
}

// basket has a quantity for each SKU.
type basket map[string]uint16

type order struct {
	ID       string     `json:"id"`
	Customer string     `json:"customer"`
	Status   string     `json:"status"`
	PlacedAt typed.Time `json:"placed_at"`
	Tags     []string   `json:"tags,omitempty"`
	Total    int64      `json:"total"`
	Items    basket     `json:"items,omitempty"`
}

var errBadRequest = errors.New("bad request")

type store struct {
	customers *typed.Table[customer]
	products  *typed.Table[product]
	orders    *typed.Table[order]
	emails    *typed.Unique
}

// openStore creates the indexes unless they exist. The servers keep them from then on, whoever writes.
func openStore(ctx context.Context, t *client.Table) (*store, error) {
	for _, index := range indexes {
		if err := admin.New(t.Client()).CreateIndex(ctx, t.Name(), index); err != nil {
			return nil, err
		}
	}
	return &store{
		customers: typed.New(t, typed.JSON[customer]()),
		products:  typed.New(t, typed.JSON[product]()),
		orders:    typed.New(t, typed.JSON[order]()),
		emails:    typed.NewUnique(t, "email:"),
	}, nil
}

// register creates a customer, or changes the address. No two customers have the same.
func (s *store) register(ctx context.Context, id, email string) (c customer, err error) {
	if email == "" {
		return c, fmt.Errorf("%w: the email is missing", errBadRequest)
	}
	err = s.customers.Transact(ctx, func(tx typed.Tx[customer]) (err error) {
		if c, err = tx.Get(ctx, customerPrefix+id, profileKey); err == nil {
			err = s.emails.Release(ctx, tx.Raw(), c.Email, id)
		}
		if err != nil && !errors.Is(err, client.ErrNotFound) {
			return err
		}
		c.Email = email
		tx.UpsertFields(customerPrefix+id, profileKey, `email = ?`, email)
		return s.emails.Claim(ctx, tx.Raw(), email, id)
	})
	return c, err
}

func (s *store) offer(ctx context.Context, sku string, p product) error {
	return s.products.Set(ctx, productPrefix+sku, detailsKey, p)
}

func productKey(sku string) typed.Key {
	return typed.Key{HashKey: productPrefix + sku, SortKey: detailsKey}
}

// place stores an order and takes its items from the stock, or does neither. The transaction has conditions in place of
// reads, so orders for the same product do not make each other start over.
func (s *store) place(ctx context.Context, customerID, id string, items basket) (order, error) {
	products, err := s.productsOf(ctx, items)
	if err != nil {
		return order{}, err
	}
	o := order{ID: id, Customer: customerID, Status: "open", PlacedAt: typed.Now(), Items: items}
	for sku, quantity := range items {
		p, offered := products[productKey(sku)]
		if !offered || quantity == 0 {
			return order{}, fmt.Errorf("%w: cannot order %d of %q", errBadRequest, quantity, sku)
		}
		o.Total += int64(p.Price) * int64(quantity)
	}
	return o, s.orders.Transact(ctx, func(tx typed.Tx[order]) error {
		for sku, quantity := range items {
			k := productKey(sku)
			tx.If(k.HashKey, k.SortKey, `stock >= ? and price = ?`, quantity, products[k].Price)
			tx.UpdateFields(k.HashKey, k.SortKey, `stock -= ?`, quantity)
		}
		tx.If(customerPrefix+customerID, profileKey, `exists(email)`)
		tx.UpdateFields(customerPrefix+customerID, profileKey, `orders += 1`)
		tx.Create(customerPrefix+customerID, orderPrefix+id, o)
		return nil
	})
}

func (s *store) productsOf(ctx context.Context, items basket) (map[typed.Key]product, error) {
	const most = client.MaxTransactionKeys - 1 // one is the customer's
	if len(items) == 0 || len(items) > most {
		return nil, fmt.Errorf("%w: an order has 1 to %d products", errBadRequest, most)
	}
	var keys []typed.Key
	for sku := range items {
		keys = append(keys, productKey(sku))
	}
	return s.products.BatchGet(ctx, keys)
}

func (s *store) update(ctx context.Context, customerID, id string, u client.Update) (order, error) {
	return s.orders.UpdateFields(ctx, customerPrefix+customerID, orderPrefix+id, u)
}

// pay succeeds once for each order.
func (s *store) pay(ctx context.Context, customerID, id string) (order, error) {
	return s.update(ctx, customerID, id, client.Update{Set: `status = "paid"`, If: `status = "open"`})
}

// tag adds a tag unless the order has it.
func (s *store) tag(ctx context.Context, customerID, id, tag string) (order, error) {
	return s.update(ctx, customerID, id, client.Update{Set: `add ? to tags`, Args: []any{tag}})
}

func (s *store) untag(ctx context.Context, customerID, id, tag string) (order, error) {
	return s.update(ctx, customerID, id, client.Update{Set: `remove ? from tags`, Args: []any{tag}})
}

const pageSize = 20

// newest lists the orders of all customers that pass a filter, without their items. The servers choose the index.
func (s *store) newest(ctx context.Context, token, filter string, args ...any) (typed.Page[order], error) {
	return s.orders.Find(ctx, typed.Query{
		SortKeyPrefix: orderPrefix, Where: filter, Args: args, OrderBy: []string{"placed_at desc"},
		Fields: []string{"id", "customer", "status", "placed_at", "tags", "total"}, Limit: pageSize, Cursor: token,
	})
}

func (s *store) withStatus(ctx context.Context, status string, minTotal int, token string) (typed.Page[order], error) {
	return s.newest(ctx, token, `status = ? and total >= ?`, status, minTotal)
}

func (s *store) withTag(ctx context.Context, tag, token string) (typed.Page[order], error) {
	return s.newest(ctx, token, `tags[*] = ?`, tag)
}

// ofCustomer lists orders by their ids. They share a hash key, so it needs no index.
func (s *store) ofCustomer(ctx context.Context, id, token string) (typed.Page[order], error) {
	return s.orders.Find(ctx, typed.Query{
		HashKey: new(customerPrefix + id), SortKeyPrefix: orderPrefix, Limit: pageSize, Cursor: token,
	})
}

type statusTotal struct {
	Status string `json:"status" select:"status"`
	Orders int    `json:"orders" select:"count(*)"`
	Total  int64  `json:"total" select:"sum(total)"`
}

// totals has the servers add up the orders of each status.
func (s *store) totals(ctx context.Context) ([]statusTotal, error) {
	return typed.Aggregate[statusTotal](ctx, s.orders, typed.Query{SortKeyPrefix: orderPrefix, Scan: true})
}
