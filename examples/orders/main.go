// Command orders is a small shop on Arion. It shows indexes, tags, totals, page tokens, updates of fields, a
// transaction and a unique value; store.go has all of that. It authenticates nobody. With a onebox running:
//
//	go run ./examples/orders
//	curl -X PUT localhost:8080/customers/ada -d '{"email": "ada@example.com"}'
//	curl -X PUT localhost:8080/products/tea -d '{"price": 450, "stock": 10}'
//	curl -X PUT localhost:8080/customers/ada/orders/1 -d '{"tea": 2}'
//	curl -X POST localhost:8080/customers/ada/orders/1/payment
//	curl 'localhost:8080/orders?status=paid&min_total=500'
//	curl -X PUT localhost:8080/customers/ada/orders/1/tags/gift
//	curl localhost:8080/tags/gift/orders
//	curl localhost:8080/totals
package main

import (
	"context"
	"flag"
	"log"
	"net/http"
	"strings"
	"time"

	"github.com/arionkv/arion/client"
)

func main() {
	metas := flag.String("meta", "127.0.0.1:34601", "the meta servers, separated by commas")
	table := flag.String("table", "temp", "an existing table")
	listen := flag.String("listen", "127.0.0.1:8080", "the address to serve on")
	flag.Parse()
	log.Fatal(run(context.Background(), strings.Split(*metas, ","), *table, *listen))
}

func run(ctx context.Context, metas []string, table, listen string) error {
	c, err := client.Open(ctx, metas)
	if err != nil {
		return err
	}
	defer c.Close()
	s, err := openStore(ctx, c.Table(table))
	if err != nil {
		return err
	}
	log.Printf("serving on %s", listen)
	server := &http.Server{Addr: listen, Handler: routes(s), ReadTimeout: 10 * time.Second}
	return server.ListenAndServe()
}
