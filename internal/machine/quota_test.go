package machine

import (
	"math"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestQuotaIsTheLowestOfEitherVersion(t *testing.T) {
	root := fstest.MapFS{}
	write := func(name, text string) { root[name] = &fstest.MapFile{Data: []byte(text + "\n")} }
	write("proc/self/cgroup", "3:cpuset:/other\n2:cpu,cpuacct:/pod/arion\n0::/arion")
	write("proc/self/mountinfo", "1 0 0:1 / /sets rw - cgroup cgroup rw,cpuset\n2 0 0:2 / /v1 rw - cgroup cgroup rw,cpu,cpuacct\n3 0 0:3 / /v2 rw - cgroup2 none rw")
	write("v2/arion/cpu.max", "max 100000")
	write("v1/pod/cpu.cfs_quota_us", "-1")
	write("v1/pod/cpu.cfs_period_us", "20000")
	require.Equal(t, math.Inf(1), cpuQuota(root))
	write("v2/arion/cpu.max", "250000 100000")
	require.Equal(t, 2.5, cpuQuota(root))
	write("v1/pod/cpu.cfs_quota_us", "3000")
	require.Equal(t, 0.15, cpuQuota(root))
}

func TestQuotaOfAParentCgroupLimitsTheProcessors(t *testing.T) {
	for _, c := range []struct {
		quota, gomaxprocs string
		machine, want     int
	}{
		{"max", "", 16, 16},
		{"250000", "", 16, 3},
		{"50000", "", 16, 2},
		{"50000", "", 1, 1},
		{"3200000", "", 16, 16},
		{"250000", "8", 8, 8},
	} {
		root := fstest.MapFS{
			"proc/self/cgroup":                  {Data: []byte("0::/db.slice/arion.service\n")},
			"proc/self/mountinfo":               {Data: []byte("3 0 0:3 / /v2 rw - cgroup2 none rw\n")},
			"v2/db.slice/cpu.max":               {Data: []byte(c.quota + " 100000\n")},
			"v2/db.slice/arion.service/cpu.max": {Data: []byte("max 100000\n")},
		}
		require.Equal(t, c.want, withinQuota(c.machine, root, c.gomaxprocs), "%+v", c)
	}
}
