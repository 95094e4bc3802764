package route

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// fakeMetas are meta servers with tables of one partition. While they are silent, a call fails after a second.
type fakeMetas struct {
	Peers              // of which the catalog makes no links
	mu                 sync.Mutex
	tables             map[string]int32
	doubled            bool // routes carry another id
	silent, noMajority bool
	calls              int
}

var errSilent = errors.New("no meta server answers")

func (m *fakeMetas) change(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
}

func (m *fakeMetas) answers(needsMajority bool) (ok bool) {
	m.change(func() { m.calls, ok = m.calls+1, !m.silent && (!needsMajority || !m.noMajority) })
	if !ok {
		time.Sleep(time.Second)
	}
	return ok
}

func (m *fakeMetas) Tables() (tables []*Description, err error) {
	if !m.answers(true) {
		return nil, errSilent
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, id := range m.tables {
		tables = append(tables, &Description{ID: id, Name: name})
	}
	return tables, nil
}

func (m *fakeMetas) Routes(name string) (Routes, error) {
	if !m.answers(false) {
		return Routes{}, errSilent
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	r := Routes{RouteID: m.tables[name], Leaders: []string{"leader of " + name}}
	if r.RouteID == 0 {
		return Routes{}, ErrNoTable
	}
	if m.doubled {
		r.RouteID += 100
	}
	return r, nil
}

// withCatalog runs a test on a fake clock. There is the table a, with the id 1, and no replica of it.
func withCatalog(t *testing.T, test func(*testing.T, *catalog, *fakeMetas)) {
	synctest.Test(t, func(t *testing.T) {
		m := &fakeMetas{tables: map[string]int32{"a": 1}}
		c := &catalog{peers: m}
		c.all.Fetch = c.fetch
		c.holds(nil)
		test(t, c, m)
		time.Sleep(time.Minute) // fetches end
	})
}

// holds gives the node a replica of one table, or of none.
func (c *catalog) holds(t *Description) {
	c.named, c.replicated = func(string) *Description { return t }, func(int32) *Description { return t }
}

func (c *catalog) cachedRoutes() (n int) {
	c.routes.Range(func(_, _ any) bool { n++; return true })
	return n
}

func requireTable(t *testing.T, c *catalog, name string, want int32) {
	t.Helper()
	r, err := c.routesByName(t.Context(), name, 0)
	if want == 0 {
		require.ErrorIs(t, err, ErrNoTable)
	} else {
		require.NoError(t, err)
		require.Equal(t, want, r.Table.ID)
		require.Equal(t, []string{"leader of " + name}, r.Leaders)
	}
	time.Sleep(time.Millisecond)
}

func TestRoutesFollowTheCatalog(t *testing.T) {
	for _, doubled := range []bool{false, true} {
		withCatalog(t, func(t *testing.T, c *catalog, m *fakeMetas) {
			for _, tables := range []map[string]int32{
				{"a": 1},
				{"a": 1, "b": 2}, // created
				{"a": 2, "b": 1}, // swapped
				{"b": 2},         // dropped and renamed
				{"b": 3},         // dropped and created
			} {
				m.change(func() { m.tables, m.doubled = tables, doubled })
				requireTable(t, c, "a", tables["a"])
				requireTable(t, c, "b", tables["b"])
			}
		})
	}
}

func TestRequestsDoNotWaitForSilentMetas(t *testing.T) {
	withCatalog(t, func(t *testing.T, c *catalog, m *fakeMetas) {
		requireTable(t, c, "a", 1)
		m.change(func() { m.silent = true })
		for range 20 {
			time.Sleep(time.Second)
			begin := time.Now()
			_, err := c.routesByID(t.Context(), 1)
			require.NoError(t, err)
			require.Zero(t, time.Since(begin))
		}
		_, err := c.routesByName(t.Context(), "b", 0)
		require.ErrorIs(t, err, errSilent, "that there is none is not known")
	})
}

func TestRoutesWithoutMajorityOfMetas(t *testing.T) {
	withCatalog(t, func(t *testing.T, c *catalog, m *fakeMetas) {
		m.noMajority = true
		c.holds(&Description{ID: 1, Name: "a"})
		requireTable(t, c, "a", 1)
	})
}

func TestMadeUpIDsCostLittle(t *testing.T) {
	withCatalog(t, func(t *testing.T, c *catalog, m *fakeMetas) {
		var wg sync.WaitGroup
		for i := range int32(100) {
			wg.Go(func() { _, _ = c.routesByID(t.Context(), 2+i) })
		}
		wg.Wait()
		require.Zero(t, c.cachedRoutes())
		require.Equal(t, 1, m.calls)
	})
}

func TestCancelledLookupSpoilsNoOther(t *testing.T) {
	withCatalog(t, func(t *testing.T, c *catalog, m *fakeMetas) {
		m.silent = true
		ctx, cancel := context.WithTimeout(t.Context(), time.Millisecond)
		defer cancel()
		_, err := c.routesByName(ctx, "a", RouteLife)
		require.ErrorIs(t, err, context.DeadlineExceeded)
		m.change(func() { m.silent = false })
		requireTable(t, c, "a", 1)
	})
}

func TestRoutesOfADroppedTableAreForgotten(t *testing.T) {
	withCatalog(t, func(t *testing.T, c *catalog, m *fakeMetas) {
		requireTable(t, c, "a", 1)
		m.change(func() { m.tables["a"] = 2 })
		time.Sleep(time.Minute)
		_, err := c.routesByID(t.Context(), 1)
		require.ErrorIs(t, err, ErrNoTable, "its heir has another id")
		require.Zero(t, c.cachedRoutes())
	})
}

func TestReplicaIsRoutedToWithoutEverHearingFromTheMetas(t *testing.T) {
	withCatalog(t, func(t *testing.T, c *catalog, m *fakeMetas) {
		m.silent = true
		c.holds(&Description{ID: 1, Name: "a", PartitionCount: 2})
		begin := time.Now()
		r, err := c.routesByID(t.Context(), 1)
		require.NoError(t, err)
		require.Zero(t, time.Since(begin))
		require.Equal(t, "a", r.Table.Name)
		require.Equal(t, []string{"", ""}, r.Leaders)
	})
}
