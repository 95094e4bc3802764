// Command ordered shows what ordered tables can do. Start `arion onebox`, then:
//
//	go run ./client/examples/ordered
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/arionkv/arion/client"
)

func main() {
	meta := flag.String("meta", "127.0.0.1:34601", "address of a meta server")
	flag.Parse()
	if err := run(context.Background(), *meta, os.Stdout); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, meta string, out io.Writer) error {
	c, err := client.Open(ctx, []string{meta})
	if err != nil {
		return err
	}
	defer c.Close()
	for _, example := range []func(context.Context, *client.Ordered, io.Writer) error{versions, index, sequence, election} {
		if err := example(ctx, c.Table("default").Ordered(), out); err != nil {
			return err
		}
	}
	return nil
}

// versions: of two writers who have read the same version, one wins.
func versions(ctx context.Context, o *client.Ordered, out io.Writer) error {
	version, err := o.Put(ctx, "/example/job", []byte("waits"))
	if err != nil {
		return err
	}
	for _, worker := range []string{"ada", "bob"} {
		_, err := o.Put(ctx, "/example/job", []byte(worker), client.IfVersion(version))
		if err != nil && !errors.Is(err, client.ErrVersion) {
			return err
		}
		fmt.Fprintln(out, worker, "has the job:", err == nil)
	}
	return o.Delete(ctx, "/example/job")
}

// index: records are found by a second key, and a range of them is deleted.
func index(ctx context.Context, o *client.Ordered, out io.Writer) error {
	for name, city := range map[string]string{"ada": "London", "bob": "Paris"} {
		if _, err := o.Put(ctx, "/example/users/"+name, nil, client.Under("example-city", city)); err != nil {
			return err
		}
	}
	for r, err := range o.Index("example-city").Scan(ctx, "L", "M") {
		if err != nil {
			return err
		}
		fmt.Fprintln(out, "in a city with L:", r.Key)
	}
	return o.DeleteRange(ctx, "/example/users/", "/example/users//")
}

// sequence: the server numbers the keys of a queue, and Nearest finds its head.
func sequence(ctx context.Context, o *client.Ordered, out io.Writer) error {
	for _, event := range []string{"first", "second"} {
		if _, err := o.Append(ctx, "/example/queue/e", []byte(event), nil); err != nil {
			return err
		}
	}
	head, err := o.Nearest(ctx, "/example/queue/", client.Higher)
	if err != nil {
		return err
	}
	fmt.Fprintf(out, "%s is %s\n", head.Key, head.Value)
	return o.DeleteRange(ctx, "/example/queue/", "/example/queue//")
}

// election: a lock is an ephemeral record. When its session ends, the next candidate gets it.
func election(ctx context.Context, o *client.Ordered, out io.Writer) error {
	e := o.Election("/example/leader")
	for _, host := range []string{"host-1", "host-2"} {
		session, err := o.Session(host, 10*time.Second)
		if err != nil {
			return err
		}
		var leader client.OrderedRecord
		if _, err = e.Campaign(ctx, session, []byte(host)); err == nil { // or session.Lock
			leader, err = e.Leader(ctx)
		}
		if err := errors.Join(err, session.Close(ctx)); err != nil {
			return err
		}
		fmt.Fprintf(out, "%s has led\n", leader.Value)
	}
	return nil
}
