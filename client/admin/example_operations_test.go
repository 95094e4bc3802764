package admin_test

import (
	"context"
	"errors"
	"fmt"
	"log"
	"net"
	"os/exec"
	"strings"
	"time"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/ops"
)

// The examples in this file need a real cluster, such as that of `arion onebox`.

func open() *admin.Admin { return must(admin.Open(context.Background(), []string{"127.0.0.1:34601"})) }

func ExampleAdmin_SplitShard() {
	a, ctx := open(), context.Background()
	defer a.Close()
	for _, s := range must(a.Shards(ctx, "users")) {
		if s.Bytes > 8<<30 {
			must(a.SplitShard(ctx, s.Name, 0))
			if _, _, err := a.WaitSplit(ctx, s.Name); err != nil {
				log.Panic(err)
			}
		}
	}
}

// A node is emptied before its machine is switched off.
func ExampleAdmin_DrainNode() {
	a, ctx := open(), context.Background()
	defer a.Close()
	must(a.DrainNode(ctx, "10.0.0.3:34801", false))
	if _, err := a.WaitDrained(ctx, "10.0.0.3:34801"); errors.Is(err, admin.ErrStuck) {
		log.Panic("no other node can take its replicas: ", err)
	} else if err != nil {
		log.Panic(err)
	}
}

func ExampleAdmin_RestartNode() {
	conn, ctx := open(), context.Background()
	defer conn.Close()
	a := conn.With(admin.Options{Progress: func(text string) { log.Print(text) }})
	for _, n := range must(a.ListNodes(ctx)) {
		host, _, _ := net.SplitHostPort(n.Addr)
		if err := a.RestartNode(ctx, n.Addr, exec.Command("ssh", host, "systemctl", "restart", "arion-replica").Run); err != nil {
			log.Panic(err)
		}
	}
}

// The replicas of a worn disk go to a new one.
func ExampleAdmin_RemoveDisk() {
	a, ctx := open(), context.Background()
	defer a.Close()
	must(a.AddDisk(ctx, "10.0.0.3:34801", "ssd2:/mnt/ssd2/arion"))
	if err := a.RemoveDisk(ctx, "10.0.0.3:34801", "ssd1", false); err != nil {
		log.Panic(err)
	}
}

func ExampleAdmin_StartBackup() {
	a, ctx := open(), context.Background()
	defer a.Close()
	id := must(a.StartBackup(ctx, admin.BackupOptions{To: "s3://bucket/arion", Plan: "nightly", Every: 24 * time.Hour, Keep: 7}))
	fmt.Println(must(a.WaitBackup(ctx, "nightly", id)).Bytes, "bytes")
}

// A table is brought back as it was an hour ago, beside the present one.
func ExampleAdmin_Restore() {
	a, ctx := open(), context.Background()
	defer a.Close()
	p := must(a.PlanRestore(ctx, admin.RestoreOptions{From: "s3://bucket/arion", Table: "users", As: "users_before", Until: time.Now().Add(-time.Hour)}))
	fmt.Println(strings.Join(p.Report(), "\n"))
	if err := a.Restore(ctx, p, true); err != nil {
		log.Panic(err)
	}
}

func ExampleAdmin_AddDuplication() {
	a, ctx := open(), context.Background()
	defer a.Close()
	d := must(a.PlanDuplication(ctx, "users", admin.Destination{Metas: []string{"10.0.1.1:34601"}}))
	if err := a.AddDuplication(ctx, d); err != nil {
		log.Panic(err)
	}
}

// The other cluster takes over once it has every write.
func ExampleAdmin_Switch() {
	a, ctx := open(), context.Background()
	defer a.Close()
	metas, err := a.Switch(ctx, must(a.FindDuplication(ctx, "users", nil, "")), admin.SwitchOptions{})
	if errors.Is(err, admin.ErrHalfSwitched) {
		log.Panic("the table may deny writes, and another call finishes the switch: ", err)
	} else if err != nil {
		log.Panic(err)
	}
	fmt.Println("clients go to", metas)
}

func ExampleAdmin_Grant() {
	a, ctx := open(), context.Background()
	defer a.Close()
	if err := a.Grant(ctx, "shop", "writer", "orders*"); err != nil {
		log.Panic(err)
	}
	fmt.Println(must(a.CreateToken(ctx, "shop")))
}

// A health check that fails only on what needs a person now.
func ExampleAdmin_Doctor() {
	a := open()
	defer a.Close()
	findings, _, err := a.Doctor(context.Background(), time.Second)
	if err != nil {
		log.Panic(err)
	}
	for _, f := range findings {
		if f.Severity == admin.Critical {
			log.Panicf("%s: %s (%s); next: %s", f.Subject, f.What, f.Evidence, f.Next)
		}
	}
}

// The sizes and request rates of all tables, as the shell's top shows them.
func ExampleAdmin_Snapshot() {
	a, ctx := open(), context.Background()
	defer a.Close()
	before := must(a.Snapshot(ctx, admin.Detail{Metrics: true}))
	time.Sleep(2 * time.Second)
	now := must(a.Snapshot(ctx, admin.Detail{Metrics: true}))
	sizes, loads := ops.Sizes(now.Nodes), ops.TableLoads(before, now)
	for _, t := range now.Tables {
		fmt.Printf("%s: %d bytes, %.0f reads/s\n", t.Name, sizes[t.ID].Total().Bytes, loads[t.Name].Reads)
	}
}

func ExampleAdmin_Broadcast() {
	a, ctx := open(), context.Background()
	defer a.Close()
	for _, answer := range a.Broadcast(ctx, a.MetaServers(ctx), "server-stat") {
		fmt.Println(answer.Addr, answer.Text, answer.Err)
	}
}

func ExampleAdmin_Disks() {
	a := open()
	defer a.Close()
	for _, node := range must(a.Disks(context.Background(), "")) {
		for _, d := range node.Disks {
			fmt.Printf("%s %s: %d of %d MB free\n", node.Addr, d.Tag, d.FreeMB, d.CapacityMB)
		}
	}
}
