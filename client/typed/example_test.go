package typed_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/typed"
	"github.com/arionkv/arion/test/fakekv"
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func Example() {
	cluster, err := fakekv.New(fakekv.Options{})
	check(err)
	defer cluster.Close()
	cluster.CreateTable("temp", 8)
	ctx := context.Background()
	c, err := client.Open(ctx, cluster.Metas())
	check(err)
	defer c.Close()

	type Post struct {
		Text  string
		Likes int
	}
	posts := typed.New(c.Table("temp"), typed.JSON[Post]())
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	for i, text := range []string{"first", "second", "third"} {
		check(posts.Set(ctx, "ada", typed.TimeKey(noon.Add(time.Duration(i)*time.Hour)), Post{Text: text}))
	}
	_, err = posts.Update(ctx, "ada", typed.TimeKey(noon.Add(time.Hour)), func(p Post, _ bool) (Post, error) {
		p.Likes++
		return p, nil
	})
	check(err)
	for r, err := range posts.Scan(ctx, "ada", typed.Range{Reverse: true, Limit: 2}) {
		check(err)
		fmt.Println(r.SortKey, r.Value)
	}
	// Output:
	// 2026-01-01T14:00:00.000000000Z {third 0}
	// 2026-01-01T13:00:00.000000000Z {second 1}
}
