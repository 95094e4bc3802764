package released

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/launch"
	"github.com/arionkv/arion/test/skip"
)

// containerFixture has the directory old, on which release 1.0.0 has run `onebox --container` and these commands:
//
//	use temp; set a b c; table create users; use users; set u1 name Ada; set u1 session open --ttl 2600w
const containerFixture = "testdata/container-d190aee2.tar.gz"

func TestVolumeWithLargeTableIDsMoves(t *testing.T) {
	skip.IfShort(t)
	inOwnNetwork(t, func() {
		s := newSite(t, t.TempDir(), cluster.Binary(t))
		s.env = []string{"ARION_PROFILES=" + s.path("profiles.json"), launch.SmallDisk}
		unpack(t, containerFixture, s.dir)
		page := readFile(t, filepath.Join(checkout, "docs/operating/upgrading.md"))
		steps := regexp.MustCompile(`arion shell --yes -e '(.*)'`).FindAllStringSubmatch(page, -1)
		require.Len(t, steps, 3)

		end := s.startContainer("old")
		require.ElementsMatch(t, []string{"table temp", "table user-profile", "table users"}, s.beyondTheBound())
		s.shell(steps[0][1])
		end(syscall.SIGTERM)

		defer s.startContainer("new")(syscall.SIGTERM)
		require.NoError(t, os.CopyFS(s.path("new/backups"), os.DirFS(s.path("old/backups"))))
		s.shell(steps[1][1])
		s.shell(steps[2][1])

		require.Empty(t, s.beyondTheBound())
		tables, err := admin.New(s.connect()).ListTables(t.Context(), admin.StatusAvailable)
		require.NoError(t, err)
		require.Len(t, tables, 5)
		for _, table := range tables {
			require.Less(t, table.ID, frame.MaxTableID(int32(table.Partitions))/5)
			require.Equal(t, table.Name == "temp", table.Envs["redis.database"] == "0", table.Name)
		}
		records := s.shell("use temp; get a b; use users; get u1 name; get u1 session; ttl u1 session")
		require.Regexp(t, `(?s)"c".*"Ada".*"open".*\d{5}`, records)
	})
}

// startContainer runs the image's command. Without a network of its own, the onebox stays on loopback.
func (s *site) startContainer(volume string) (end func(syscall.Signal)) {
	args := []string{"onebox", "--container", "--dir", volume}
	if os.Getenv(ownNetworkVariable) == "" {
		args = append(args, "--listen", "127.0.0.1")
	}
	return s.start(append(args, "--meta-port", fmt.Sprint(metaPort), "--replica-port", fmt.Sprint(replicaPort))...)
}

// beyondTheBound returns the subjects of the findings that advise a new volume.
func (s *site) beyondTheBound() (subjects []string) {
	findings, _, err := admin.New(s.connect()).Doctor(s.t.Context(), 0)
	require.NoError(s.t, err)
	advice := regexp.MustCompile(`^backup create file:move --wait; .*new volume`)
	for _, f := range findings {
		if advice.MatchString(f.Next) {
			subjects = append(subjects, f.Subject)
		}
	}
	return subjects
}
