//go:build linux

package records

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/arionkv/arion/test/bench/rig"
)

// column is a build of Arion or a peer, for which a trial starts new servers at each load.
type column struct {
	title   string
	program string                       // of a build
	peer    func(data string) *feedStore // declares a peer's server
	rival   bool                         // it is a peer that syncs, as Arion does
}

func (c column) isArion() bool { return c.peer == nil }

// Mixes declares the comparison of one replica server with Kvrocks and PostgreSQL, under mixed and steady loads.
func Mixes(l *rig.Lab) func(context.Context) error {
	t := newTrial(l, 1, "get,newest,*-mix,half,put,steady,flood-*")
	t.runFlags(5, time.Second, 256)
	kvrocks := l.String("kvrocks", "kvrocks", "the kvrocks binary")
	postgres := postgresFlag(l)
	var peers []string
	var workers []int
	names := []string{"kvrocks", "postgres", "unsynced"}
	rig.List(l, &peers, "peers", "*", fmt.Sprint("among ", names, "; the last is Kvrocks too"), rig.Among(names...))
	rig.List(l, &workers, "workers", "1,8", "threads of each syncing Kvrocks, for each processor", positive)
	return func(ctx context.Context) error {
		return t.run(ctx, func(processors int) []column {
			columns := []column{{title: "Arion", program: l.Arion}}
			if slices.Contains(peers, "kvrocks") {
				for _, n := range workers {
					columns = append(columns, t.kvrocksColumn(*kvrocks, n*processors, true))
				}
			}
			if slices.Contains(peers, "postgres") {
				columns = append(columns, column{title: "PostgreSQL", rival: true, peer: func(data string) *feedStore {
					return &feedStore{server: t.newPostgres(*postgres, data, feedsSchema), connect: connectPostgresFeeds}
				}})
			}
			if slices.Contains(peers, "unsynced") {
				columns = append(columns, t.kvrocksColumn(*kvrocks, processors, false))
			}
			return columns
		})
	}
}

func positive(word string) ([]int, error) {
	n, err := strconv.Atoi(word)
	if err != nil || n < 1 {
		return nil, fmt.Errorf("%q is not a positive number", word)
	}
	return []int{n}, nil
}

func (c *contest) kvrocksColumn(program string, workers int, syncs bool) column {
	title, sync := "Kvrocks, not syncing", "no"
	if syncs {
		title, sync = fmt.Sprint("Kvrocks, syncing, workers: ", workers), "yes"
	}
	launch := c.kvrocks(program, "--workers", workers, "--rocksdb.write_options.sync", sync)
	return column{title: title, rival: syncs, peer: func(data string) *feedStore {
		return &feedStore{server: c.newServer("Kvrocks", data, launch), connect: connectRedis}
	}}
}

// Builds declares the comparison of builds of Arion. The program under test runs twice, which shows the noise.
func Builds(l *rig.Lab) func(context.Context) error {
	t := newTrial(l, 3, "get,newest,newest-mix,steady,lone-*,replicated-put")
	t.runFlags(4, time.Second/2, 256)
	builds := buildsFlag(l)
	return func(ctx context.Context) error {
		return t.run(ctx, func(int) []column { return builds() })
	}
}
