package expr

import (
	"math"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/release"
)

func TestFiltersOnExpiry(t *testing.T) {
	permanent := Row{Value: []byte(`{"at":"2031-03-02T11:30:00+02:00"}`)}
	expiring := permanent
	expiring.Expire = ExpireOf(testNow)
	for text, want := range map[string][2]bool{
		`$expires is null`: {true, false}, `exists($expires)`: {false, true}, `$expires != null`: {false, true},
		`$expires = "2031-03-02T12:00:00+02:00"`: {false, true}, `$expires in ("2031-03-02 10:00")`: {false, true},
		`$expires between "2031-03-02" and "2031-03-03"`: {false, true}, `not $expires > "2031-03-02"`: {true, false},
		`time($expires, "day") = "2031-03-02"`: {false, true},
		`$expires > $value.at`:                 {false, true}, `at < $expires`: {false, true},
	} {
		f := filterOf(t, text)
		require.True(t, f.ReadsExpiry(), text)
		require.Equal(t, release.Retention.Level(), EncodedLevel(f.Encoded()), text)
		require.True(t, f.MayMatch(nil, nil), text)
		compiled := CompileFilter(f)
		require.True(t, compiled.NeedsKeys(), text)
		require.Equal(t, want, [2]bool{f.Match(permanent), f.Match(expiring)}, text)
		require.Equal(t, want, [2]bool{compiled.Match(&permanent), compiled.Match(&expiring)}, text)
	}
	for _, text := range []string{
		`$expires > 5`, `$expires = "soon"`, `begins_with($expires, "2031")`, `$expires ilike "2%"`, `size(a) < $expires`,
	} {
		_, err := ParseFilter(text)
		require.Error(t, err, text)
	}
	paths := pathsOf(t, "$expires")
	require.Equal(t, "\x09\x01\x03\x00", string(paths.Encoded()))
	require.Equal(t, `"2031-03-02T10:00:00.000000000Z"`, string(Extract(paths, 0, expiring)))
	require.Nil(t, Extract(paths, 0, permanent))
}

func TestUpdatesOfExpiry(t *testing.T) {
	const doc, hour = `{"at":"2031-03-02T09:00:00Z"}`, 3600
	now := ExpireOf(testNow)
	sets := func(expire uint32) Result { return Result{Value: []byte(doc), SetsExpiry: true, Expire: expire} }
	unchanged, gone := Result{Value: []byte(doc)}, sets(now+1)
	gone.Absent = true
	// The results are for a permanent record, and for one that expires in two hours.
	for text, want := range map[string][2]Result{
		`remove $expires`:                       {sets(0), sets(0)},
		`$expires = now() + 1h`:                 {sets(now + hour + 1), sets(now + hour + 1)},
		`$expires = now() + 1ms`:                {sets(now + 1), sets(now + 1)},
		`$expires = now()`:                      {gone, gone},
		`$expires += 1h`:                        {unchanged, sets(now + 3*hour)},
		`$expires = min($expires, at + 5h)`:     {sets(now + 4*hour), sets(now + 2*hour)},
		`$expires = now() remove $expires`:      {sets(0), sets(0)},
		`$expires = "2152-02-07T06:28:15Z"`:     {sets(math.MaxUint32), sets(math.MaxUint32)},
		`$expires = if_not_exists($expires, ?)`: {sets(now + hour), sets(now + 2*hour)},
	} {
		args := []any{testNow.Truncate(time.Second).Add(time.Hour)}[:Parameters(text)]
		for i, expire := range []uint32{0, now + 2*hour} {
			got, fault := updateOf(t, text, args...).Run(Row{Value: []byte(doc), Expire: expire}, testEnv())
			require.Equal(t, NoFault, fault, text)
			require.Equal(t, want[i], got, text)
		}
	}
	_, fault := updateOf(t, `$expires = "2152-02-07T06:28:15.1Z"`).Run(Row{}, testEnv())
	require.Equal(t, OutOfRange, fault)

	withoutOperand := updateOf(t, `$expires = time(none) + 1h`)
	_, fault = withoutOperand.Run(Row{Value: []byte(doc)}, testEnv())
	require.Equal(t, NoOperand, fault)
	got, _ := withoutOperand.Run(Row{Value: []byte(doc), Former: true}, testEnv())
	require.Equal(t, unchanged, got)
	for word, want := range map[string]Result{"never": sets(0), "-infinity": {SetsExpiry: true, Absent: true}} {
		want.Value = []byte(`{"until":"` + word + `"}`)
		got, _ = updateOf(t, `$expires = time(until) + 1d`).Run(Row{Value: want.Value, Expire: now + hour}, testEnv())
		require.Equal(t, want, got)
	}
}

func TestExtendingALifetimeKeepsARecordPermanent(t *testing.T) {
	const hour = 3600
	now := ExpireOf(testNow) + 1
	// The expiries are for a permanent record, for one that expires in two hours, and for a new one. 0 means unchanged.
	for term, want := range map[string][3]uint32{
		`max($expires, now() + 1h)`:                          {0, now + 2*hour, now + hour},
		`max(now() + 3h, $expires)`:                          {0, now + 3*hour, now + 3*hour},
		`max($expires + 1h, now() + 1h)`:                     {0, now + 3*hour, now + hour},
		`max($expires, now()) + 1h`:                          {0, now + 3*hour, now + hour},
		`max(time($expires, "second"), now() + 1h)`:          {0, now + 2*hour, now + hour},
		`max(min($expires, none), now() + 1h)`:               {0, now + 2*hour, now + hour},
		`min(max($expires, now() + 1h), now() + 5h)`:         {now + 5*hour, now + 2*hour, now + hour},
		`max(if_not_exists($expires, now() + 4h), now()+1h)`: {now + 4*hour, now + 2*hour, now + 4*hour},
	} {
		u := updateOf(t, "n = 1, $expires = "+term)
		for i, r := range []Row{{Value: []byte("{}")}, {Value: []byte("{}"), Expire: now + 2*hour}, {Absent: true}} {
			got, fault := u.Run(r, testEnv())
			require.Equal(t, NoFault, fault, term)
			require.Equal(t, Result{Value: []byte(`{"n":1}`), SetsExpiry: want[i] != 0, Expire: want[i]}, got, term)
		}
	}
	for _, term := range []string{`max($expires, at)`, `$expires + 1h`, `if_not_exists(none, $expires)`} {
		_, fault := computed(t, "x = "+term)
		require.Equal(t, NoOperand, fault, term)
	}
}

func TestUpdateOfOnlyTheExpiryAcceptsAnyValueAndCreatesNothing(t *testing.T) {
	u, env := updateOf(t, `$expires = if_not_exists(at, time($sort_key)) + 1d`), testEnv()
	env.MaxValue = 1
	r := Row{SortKey: []byte("2031-03-02T10:00Z"), Value: []byte(`{"at":"2040-01-01"`)}
	got, fault := u.Run(r, env)
	require.Equal(t, NoFault, fault)
	require.Equal(t, Result{Value: r.Value, SetsExpiry: true, Expire: ExpireOf(testNow.AddDate(0, 0, 1))}, got)

	got, fault = u.Run(Row{Absent: true}, env)
	require.Equal(t, NoFault, fault)
	require.Equal(t, Result{Absent: true}, got)

	_, fault = updateOf(t, `remove $expires, a`).Run(r, env)
	require.Equal(t, NotJSON, fault)
}
