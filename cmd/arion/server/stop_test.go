package server

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestReplicaHookStartsOverWhileTimeRemains(t *testing.T) {
	needed, unreachable := errors.New("a shard needs the node"), errors.New("no meta server responds")
	for name, tc := range map[string]struct {
		results []error // of the steps, each of which takes ten seconds
		steps   string
		want    error
	}{
		"nothing goes wrong":         {[]error{nil, nil, nil}, "await drain renew", nil},
		"the wait times out":         {[]error{needed, nil}, "await drain", needed},
		"only leaders remain":        {[]error{nil, errStillMoving, nil}, "await drain renew", errStillMoving},
		"the only meta server stops": {[]error{nil, unreachable, nil, nil, nil}, "await drain await drain renew", nil},
		"another server takes the permit": {
			[]error{nil, nil, needed, nil, nil, nil}, "await drain renew await drain renew", nil},
		"another server fails during the drain": {
			[]error{nil, errStillMoving, needed, nil, nil, nil}, "await drain renew await drain renew", nil},
		"time runs out": {
			[]error{nil, nil, needed, nil, nil, needed}, "await drain renew await drain renew", needed},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var steps []string
				step := func(name string) error {
					steps = append(steps, name)
					time.Sleep(10 * time.Second)
					return tc.results[len(steps)-1]
				}
				deadline := time.Now().Add(time.Minute)
				hook := replicaHook{
					await: func(timeout time.Duration) error {
						require.Equal(t, time.Until(deadline), timeout)
						return step("await")
					},
					drain: func() (string, error) { return "", step("drain") },
					renew: func() error { return step("renew") },
					say:   func(string) {},
				}
				_, err := hook.run(t.Context(), time.Minute)
				require.ErrorIs(t, err, tc.want)
				require.Equal(t, tc.steps, strings.Join(steps, " "))
			})
		})
	}
}
