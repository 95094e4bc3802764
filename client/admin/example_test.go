package admin_test

import (
	"context"
	"fmt"
	"log"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/test/fakekv"
)

// connect gives the examples a fake cluster with the table "users".
func connect() (*admin.Admin, func()) {
	cluster := must(fakekv.New(fakekv.Options{}))
	cluster.CreateTable("users", 4)
	a := must(admin.Open(context.Background(), cluster.Metas()))
	return a, func() { a.Close(); cluster.Close() }
}

// A dropped table is recalled by its ID, since its name may have been given to another.
func ExampleAdmin_RecallTable() {
	a, done := connect()
	defer done()
	ctx := context.Background()
	if err := a.DropTable(ctx, "users", admin.DropOptions{Reserve: 24 * time.Hour}); err != nil {
		log.Fatal(err)
	}

	dropped, err := a.ListTables(ctx, admin.StatusDropped)
	if err != nil {
		log.Fatal(err)
	}
	back, err := a.RecallTable(ctx, dropped[0].ID, "users_old")
	fmt.Println(back.Name, back.Partitions, err)
	// Output: users_old 4 <nil>
}

func ExampleAdmin_SetEnvs() {
	a, done := connect()
	defer done()
	ctx := context.Background()

	if err := a.SetEnvs(ctx, "users", map[string]string{"default_ttl": "3600"}); err != nil {
		log.Fatal(err)
	}
	users, err := a.GetTable(ctx, "users")
	fmt.Println(users.Envs, err)
	// Output: map[default_ttl:3600] <nil>
}
