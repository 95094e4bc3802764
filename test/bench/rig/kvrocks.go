package rig

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
)

// StartKvrocks runs a Kvrocks with a block cache of so many bytes, and returns it with its address.
// Its other settings are its defaults, so it does not sync its log. Only the archive of old logs,
// which serves its replication and may take 16 GB, is turned off.
func StartKvrocks(binary, dir string, port int, cacheBytes int64) (*Stores, string, error) {
	const name = "kvrocks"
	data := filepath.Join(dir, name)
	if err := os.MkdirAll(data, 0o755); err != nil {
		return nil, "", err
	}
	s := &Stores{Processes: Processes{Dir: dir}}
	p, err := s.Launch(name, nil, binary, "--bind", "127.0.0.1", "--port", strconv.Itoa(port), "--dir", data, "--log-dir", "stdout",
		"--rocksdb.block_cache_size", strconv.FormatInt(cacheBytes>>20, 10), "--rocksdb.wal_ttl_seconds", "0", "--rocksdb.wal_size_limit_mb", "0")
	if err != nil {
		return nil, "", err
	}
	s.replicas = []*Process{p}
	if err := p.await(func() bool { return listens(address(port)) }); err != nil {
		s.Stop()
		return nil, "", err
	}
	return s, address(port), nil
}

func listens(addr string) bool {
	c, err := net.Dial("tcp", addr)
	return err == nil && c.Close() == nil
}
