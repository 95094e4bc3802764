package machine

import (
	"errors"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func TestMemoryHigh(t *testing.T) {
	const service = "/system.slice/arion.service"
	for name, tc := range map[string]struct {
		groups, mountRoot string
		high              map[string]string // by group within the mount
		want              uint64
	}{
		"of the service":       {"0::" + service, "/", map[string]string{service: "100", "/system.slice": "max"}, 100},
		"of its slice":         {"0::" + service, "/", map[string]string{service: "300", "/system.slice": "200"}, 200},
		"not set":              {"0::" + service, "/", map[string]string{service: "max", "/user.slice": "1"}, 0},
		"in a namespace":       {"0::/", "/", map[string]string{"": "100"}, 100},
		"in a mounted subtree": {"0::/pods/a/b", "/pods/a", map[string]string{"/b": "100"}, 100},
		"beside that subtree":  {"0::/pods/ab", "/pods/a", map[string]string{"": "100"}, 0},
		"beside version 1":     {"10:cpu:/x\n0::" + service, "/", map[string]string{service: "100"}, 100},
		"only version 1":       {"10:memory:/", "/", map[string]string{"": "100"}, 0},
	} {
		files := fstest.MapFS{
			"proc/self/cgroup": {Data: []byte(tc.groups + "\n")},
			"proc/self/mountinfo": {Data: []byte("22 1 8:1 / / rw - ext4 /dev/sda1 rw\n" +
				"30 22 0:26 " + tc.mountRoot + " /sys/fs/cgroup rw shared:4 - cgroup2 cgroup2 rw\n")},
		}
		for group, high := range tc.high {
			files["sys/fs/cgroup"+group+"/memory.high"] = &fstest.MapFile{Data: []byte(high + "\n")}
		}
		got, err := memoryHigh(files)
		require.Equal(t, tc.want, got, name)
		require.Equal(t, tc.want == 0, err != nil, name)
	}
	_, err := memoryHigh(fstest.MapFS{})
	require.Error(t, err)
}

func TestLowestLimitCounts(t *testing.T) {
	limit := func(bytes uint64) func() (uint64, error) { return func() (uint64, error) { return bytes, nil } }
	none := func() (uint64, error) { return 0, errors.New("none") }
	for _, limits := range [][]func() (uint64, error){{limit(2), limit(4)}, {limit(4), limit(2)}, {none, limit(2)}, {limit(2), none}, {limit(0), limit(2)}} {
		bytes, limited := smaller(lowest(limits...), limit(64))
		require.EqualValues(t, 2, bytes)
		require.True(t, limited)
	}
	bytes, limited := smaller(lowest(none, none), limit(64))
	require.EqualValues(t, 64, bytes)
	require.False(t, limited)
}
