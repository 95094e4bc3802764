package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/cluster"
)

func TestJobsAreLimitedByQuotaAndMemory(t *testing.T) {
	cluster.DependOnCheckout()
	const v1, v2 = "4:memory:/a/b\n3:cpu,cpuacct:/a/b\n", "0::/a/b\n"
	for name, tc := range map[string]struct {
		cgroups string
		files   map[string]string // below /sys/fs/cgroup
		freeKB  string
		want    string // with two extra jobs, on 16 processors
	}{
		"no limit":      {v2, map[string]string{"a/b/cpu.max": "max 100000", "a/b/memory.max": "max"}, "67108864", "18"},
		"small machine": {v2, nil, "3900000", "3"},
		"tiny machine":  {v2, nil, "500000", "1"},
		"quota":         {v2, map[string]string{"a/b/cpu.max": "150000 100000"}, "67108864", "4"},
		"parent's memory": {v2, map[string]string{
			"a/memory.max": "8589934592", "a/memory.stat": "anon 2147483648\nfile 4294967296",
		}, "67108864", "5"},
		"container's root": {v2, map[string]string{"memory.high": "4294967296"}, "67108864", "3"},
		"version 1 without a limit": {v1, map[string]string{
			"cpu,cpuacct/a/b/cpu.cfs_quota_us": "-1", "cpu,cpuacct/a/b/cpu.cfs_period_us": "100000",
			"memory/a/b/memory.limit_in_bytes": "9223372036854771712",
		}, "67108864", "18"},
		"version 1 with a quota": {v1, map[string]string{
			"cpu,cpuacct/cpu.cfs_quota_us": "400000", "cpu,cpuacct/cpu.cfs_period_us": "100000",
		}, "67108864", "6"},
		"version 1 with little memory": {v1, map[string]string{
			"memory/a/b/memory.limit_in_bytes": "4294967296",
		}, "67108864", "3"},
	} {
		t.Run(name, func(t *testing.T) {
			root := t.TempDir()
			write := func(path, text string) {
				path = filepath.Join(root, path)
				require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
				require.NoError(t, os.WriteFile(path, []byte(text+"\n"), 0o600))
			}
			write("proc/self/cgroup", strings.TrimSpace(tc.cgroups))
			write("proc/meminfo", "MemTotal: 99999999 kB\nMemAvailable: "+tc.freeKB+" kB")
			for path, text := range tc.files {
				write("sys/fs/cgroup/"+path, text)
			}
			cmd := exec.Command("../../scripts/setup/jobs.sh", "2")
			cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "SYSTEM_ROOT=" + root, "OMP_NUM_THREADS=16"} // for nproc
			out, err := cmd.CombinedOutput()
			require.NoError(t, err, "%s", out)
			require.Equal(t, tc.want+"\n", string(out))
		})
	}
}
