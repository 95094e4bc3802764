package raft

import (
	"io"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"go.uber.org/goleak"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func silent() *logrus.Entry {
	l := logrus.New()
	l.SetOutput(io.Discard)
	return logrus.NewEntry(l)
}

func testOptions(_ *testing.T, dir, addr string) Options {
	return Options{
		Dir: dir, Cluster: "test", NodeID: 5, Address: addr, Log: silent(),
		Tick: 20 * time.Millisecond, ElectionTicks: 5, HeartbeatTicks: 1, MaxInMemLogBytes: 64 << 20,
	}
}
